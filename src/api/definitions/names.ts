/** Routes that list, publish and remove names, which are stable addresses for content that changes. */
import { asText } from '../../base/encoding/go/json.ts'
import { boolean, choice, cid, codec, integer, listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'
import type { NameKey } from '../../content/encryption/hidden-names.ts'
import { nameChunkers } from '../../content/versions/names.ts'
import { leavesJson } from '../../content/versions/sparse-file.ts'
import { unsharedVersionJson, versionJson } from '../../content/versions/version-json.ts'
import { define, flag, route, whole } from './definition.ts'

export { versionJson }

const heads = { name: text, current: versionJson, conflicts: listOf(versionJson) }

/**
 * Creates the codec of a query parameter that holds a list. An empty list is encoded as `none`, because a parameter
 * with an empty value would be omitted from the URL.
 */
const listParameter = (separator: string) =>
  optional(
    codec<readonly string[]>(
      (value, at) => value === 'none' ? [] : asText(value, at).split(separator),
      (items) => items.join(separator) || 'none'
    ).about({ type: 'string' })
  )

const factor = optional(whole('-1 or a whole number', /^(?:-1|\d{1,9})$/))

const uploadKinds = ['folder', 'file', 'edit', 'move', 'car'] as const
/** Servers up to 0.6.0 refuse a kind with this prefix. They would ignore `recipients-hash`, and store no mark. */
export const encryptedPrefix = 'encrypted-'
/** Servers up to 0.7.0 refuse a kind with this prefix. They would store a sparse file as it is sent. */
export const sparsePrefix = 'sparse-'
const uploadKind = codec<typeof uploadKinds[number]>(
  (value, at, isStrict) =>
    choice(uploadKinds).decode(asText(value, at).replace(encryptedPrefix, '').replace(sparsePrefix, ''), at, isStrict),
  (kind) => kind
).about({
  type: 'string',
  enum: uploadKinds.flatMap((kind) => [kind, sparsePrefix + kind]).flatMap((kind) => [kind, encryptedPrefix + kind])
})

/** Servers of 0.7.0 refuse a hash with this prefix. They would ignore `name-key`, so that the file names were lost. */
export const hiddenPrefix = 'hidden-'
const recipientsHash = codec<string>((value, at) => asText(value, at).replace(hiddenPrefix, ''), (hash) => hash)
  .about({ type: 'string' })

const nameKey = codec<NameKey>(
  (value, at) => {
    const [id = '', sealed = ''] = asText(value, at).split('.', 2)
    return { id, sealed }
  },
  ({ id, sealed }) => `${id}.${sealed}`
).about({ type: 'string' })

const encryption = {
  'recipients-hash': optional(recipientsHash).about(
    'declares that the files are encrypted to the keys with this hash. With `name-key`, add the prefix `hidden-`, which makes a server of 0.7.0 refuse a publish instead of dropping that key'
  ),
  'change-recipients': flag.about('turn on encryption for an existing name, or change its recipients'),
  'name-key': optional(nameKey).about(
    'declares that the paths and link targets are encrypted with this key, as `ID.SEALED`'
  ),
  'replaces-name-key': flag.about(
    'let a whole upload replace the key for the file names. With `change-recipients`, it may have none'
  )
}

export const namesApi = define({
  names: route('GET', '/names', ['read'], {
    query: { prefix: optional(text).about('list only the names that start with this text') },
    lines: struct({ ...heads, versionCount: integer })
  }).about({ summary: 'List the names', returns: 'each name with its current version and its conflicts' }),
  nameGet: route('GET', '/names/:name', ['read'], {
    query: { heads: flag.about('list only the current version and its conflicts in `versions`') },
    response: struct({ ...heads, versions: listOf(versionJson).about('newest first') }),
    noStore: true
  }).about({
    summary: 'Get the versions of a name',
    returns: 'the name',
    failures: { 400: 'invalid name', 404: 'the name does not exist', 409: 'a later release has written the name' }
  }),
  nameCheck: route('GET', '/names/:name/check', ['pin'], {
    query: {
      upload: optional(choice(['folder', 'file', 'edit'])).about('the kind of the upload. The default is `folder`'),
      share: flag.about('the version is to be public'),
      ...encryption
    },
    noStore: true
  }).about({
    summary: 'Check an upload of files against the rules for encrypted names, before it is sent',
    returns: 'these rules allow the upload',
    failures: { 400: 'invalid name', 409: 'the upload would be refused' }
  }),
  namePublish: route('POST', '/names/:name', ['pin'], {
    query: {
      upload: optional(uploadKind).about(
        'what the body holds. The default is `folder`. The prefix `encrypted-` makes servers up to 0.6.0 refuse the request, and `sparse-` those up to 0.7.0'
      ),
      format: optional(choice(['unixfs', 'car'])).about('`car` means the same as `upload=car`, as for `/add`'),
      path: optional(text).about('publish this CID, `/ipfs/` path or `/ipns/` path instead of a body'),
      'max-size': optional(whole()).about('the most bytes to read from `path`. Required for `/ipns/`'),
      size: optional(whole()).about('the expected size of the upload in bytes'),
      share: flag.about('make the version public. Required if the current version is shared'),
      keep: optional(whole()).about('the number of distinct contents to keep'),
      'keep-for': optional(whole()).about('how long to keep a replaced version, in ms'),
      'keep-daily': optional(whole()).about(
        'the number of days whose last version is kept, in UTC. It is 30 for a new name without `keep` and `keep-for`'
      ),
      'keep-monthly': optional(whole()).about('the number of months whose last version is kept, in UTC'),
      hidden: listParameter('/').about('the dotfiles that a shared version may contain, separated by slashes'),
      replaces: listParameter(',').about('the CIDs of the expected heads, separated by commas, or `none`'),
      request: optional(text).about('a random ID that makes a retry harmless'),
      attempt: optional(whole()).about('counts the attempts of one `request`, from 1. Such requests take turns'),
      'allow-fewer-copies': flag.about('succeed once one server has the content, and report `missing_copies`'),
      unattended: flag.about('refuse to create the name or to share a private one, as for a job'),
      'default-keep-for': optional(whole()).about(
        'the `keep-for` to set if that of the name is 0. A name with daily versions gets at most a day'
      ),
      'allow-thinning': flag.about('let `default-keep-for` yield at 1,000 versions, even without daily versions'),
      merges: flag.about('set whether the version records that folders are merged into the name'),
      'allow-keys': flag.about('let a shared version have uploaded files that hold an age private key'),
      'refuse-shrink': flag.about('refuse content that is smaller than half of the current version'),
      'preserve-mode': flag.about('store the modes of the uploaded entries'),
      'preserve-mtime': flag.about('store the modification times of the uploaded entries'),
      chunker: optional(choice(nameChunkers)).about('set how this upload and later ones cut files into blocks'),
      'stores-mode': flag.about('set whether later uploads by the commands store modes'),
      'stores-mtime': flag.about('set whether later uploads by the commands and the dashboard store times'),
      ...encryption,
      'replication-min': factor.about('the minimum number of replicas'),
      'replication-max': factor.about('the maximum number of replicas')
    },
    response: struct({
      version: versionJson,
      changed: boolean.about('false if no version was created'),
      missingCopies: optional(integer).about(
        'the number of required copies that are missing, with `allow-fewer-copies`'
      )
    })
  }).about({
    summary: 'Publish a version of a name',
    description:
      'Omitted settings and factors are inherited. A token also needs `read` for `path` or an edit, `share` to share, and `unpin` to lower the retention. For `site:HOST`, it needs `admin` or exactly that name as its prefix.',
    returns: 'the version',
    bodyType: 'multipart/form-data',
    body:
      'the entries as for `/add`, with paths that are relative to the folder. `car` is one CAR file with one root and all blocks below it. In an edit, a first file without a name lists the paths to remove, separated by NUL. `move` is an edit whose first file has no name, and holds JSON such as `{"move": [{"from": "a", "to": "b/a"}], "remove": ["c"], "restore": [{"path": "d", "version": "CID"}]}`. A later file without a name takes back entries, with JSON such as `{"remove": ["a"], "keep": ["b"]}`: `a` can then be sent again, and `b` stays as the current version has it',
    failures: {
      400: 'invalid name, setting or body',
      409: 'the version was refused. With the code `heads_changed`, the field `heads` lists the actual heads',
      429: 'the name has 1,000 versions, and none can be removed',
      500: 'the content could not be read or stored'
    }
  }),
  nameLeaves: route('GET', '/names/:name/leaves', ['pin'], {
    query: {
      path: optional(text).about(
        'list the leaves of this file of the current version. `/` is a version that is a file'
      ),
      chunker: optional(choice(nameChunkers)).about('as for the upload'),
      'recipients-hash': optional(text).about('as for the upload'),
      share: flag.about('as for the upload'),
      'allow-keys': flag.about('as for the upload')
    },
    lines: leavesJson,
    noStore: true
  }).about({
    summary: 'List the blocks that an upload may name instead of sending them',
    description:
      "Without `path`, these are the blocks of the caller's unfinished uploads. `path` needs the rights for an edit.",
    returns: 'the hashes',
    failures: { 400: 'invalid name' }
  }),
  nameCancel: route('DELETE', '/names/:name/leaves', ['pin'], {
    query: { request: optional(text).about('the ID of a publish request that may still be running') }
  }).about({
    summary: "Drop the caller's unfinished uploads to a name",
    returns: 'they are dropped',
    failures: { 400: 'invalid name' }
  }),
  nameProgress: route('GET', '/names/:name/progress', ['read'], {
    query: { request: optional(text).about('the ID of the publish request') },
    response: struct({ bytes: integer.about('0 if no such request is running') }),
    noStore: true
  }).about({
    summary: 'Get the progress of a running publish',
    returns: 'the bytes of content that the request has stored',
    failures: { 400: 'invalid name' }
  }),
  nameRemove: route('DELETE', '/names/:name', ['unpin'], {
    query: { version: optional(cid).about('remove only this version') },
    response: listOf(versionJson)
  }).about({
    summary: 'Remove a name, or one of its versions',
    returns: 'the removed versions',
    failures: { 400: 'invalid name', 404: 'the name or the version does not exist' }
  }),
  nameUnshare: route('DELETE', '/names/:name/share', ['pin'], { response: listOf(unsharedVersionJson) }).about({
    summary: 'Stop sharing a name',
    returns: 'the versions that had the share mark',
    failures: { 400: 'invalid name', 404: 'the name does not exist', 409: 'no other server has confirmed it' }
  })
})
