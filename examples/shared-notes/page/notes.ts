/** The format of the notes, and the rules by which the edits of several people merge. */
import { array, type InferOutput, number, parse, strictObject, string } from 'valibot'

const file = strictObject({ name: string(), cid: string() })
const content = { time: number(), text: string(), files: array(file) }
/** One revision of a note. Each edit makes a revision with a new `id` and the same `noteId`. */
const revision = strictObject({ id: string(), noteId: string(), replaces: array(string()), ...content })
/** A local revision is a `draft` until the user saves it, and then `queued` until the server has it. */
export type Note = InferOutput<typeof revision> & { state?: 'draft' | 'queued' | undefined }

/** Throws for an unknown format, so that the page never overwrites notes that it cannot read. */
export const parseNotes = (json: string): Note[] => parse(array(revision), JSON.parse(json))

/** Drops duplicates and replaced revisions. Concurrent edits of a note do not replace each other, so both remain. */
export function merge (notes: Note[]): Note[] {
  const replaced = new Set(notes.flatMap((note) => note.replaces))
  const unique = new Map(notes.map((note) => [note.id, note]))
  return [...unique.values()].filter(({ id }) => !replaced.has(id)).sort((one, other) => other.time - one.time)
}

/** Returns a draft that replaces `note`, or that starts a new note. */
export function revise (note: Note | undefined, change: Partial<Note>): Note {
  const id = crypto.randomUUID()
  // The list is truncated, so that it stays small. At worst, a forgotten revision returns as a conflict.
  const replaces = note?.state === 'draft' ? note.replaces : note ? [note.id, ...note.replaces].slice(0, 10) : []
  return { noteId: id, text: '', files: [], ...note, ...change, id, replaces, time: Date.now(), state: 'draft' }
}

/** Finds a revision, or the one that has taken its place. */
export const latest = ({ id, noteId }: Note, notes: Note[]): Note | undefined =>
  notes.find((note) => note.id === id || note.replaces.includes(id)) ?? notes.find((note) => note.noteId === noteId)
