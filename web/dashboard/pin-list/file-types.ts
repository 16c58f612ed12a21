/** Chooses the type of a row, for its icon and the type filter. Only the name is known, so the extension decides. */

const extensions = {
  image: 'avif bmp cr2 dng gif heic heif ico jpeg jpg jxl nef png psd svg tif tiff webp',
  video: 'avi m4v mkv mov mp4 mpeg mpg ogv webm wmv',
  audio: 'aac aiff flac m4a mp3 oga ogg opus wav',
  document: 'csv doc docx epub htm html json md odp ods odt pdf ppt pptx rtf txt xls xlsx xml',
  archive: '7z bz2 car dmg gz img iso rar tar tgz xz zip zst'
} as const

/** A `part` is a shard or a cluster DAG. */
export type FileType = keyof typeof extensions | 'folder' | 'other' | 'part'

const byExtension = new Map(
  Object.entries(extensions).flatMap(([type, list]) => list.split(' ').map((each) => [each, type as FileType] as const))
)

export function typeByName (name: string): FileType {
  const dot = name.lastIndexOf('.')
  return (dot < 0 ? undefined : byExtension.get(name.slice(dot + 1).toLowerCase())) ?? 'other'
}
