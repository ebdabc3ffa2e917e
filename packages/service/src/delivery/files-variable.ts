// `LOCKSTEP_FILES` names the folder of a service's files, which differs between a laptop, a host and a pod.
import type { FileSpec, Mapping } from './file-spec.ts';

export const filesVariable = 'LOCKSTEP_FILES';

/** `$LOCKSTEP_FILES` cannot be replaced. */
export class FolderError extends Error {}

const referencePattern = /\$(?:LOCKSTEP_FILES\b|\{LOCKSTEP_FILES\})/g;

/** Reports whether a text has `$LOCKSTEP_FILES` or `${LOCKSTEP_FILES}`. */
export function refersToFolder(text: string): boolean {
  return text.search(referencePattern) >= 0;
}

/**
 * Replaces `$LOCKSTEP_FILES` and `${LOCKSTEP_FILES}`. Never apply it to the value of a secret.
 *
 * @param folder - Undefined in a pod that has not said where it mounts its volume.
 * @throws {FolderError} If the text refers to the folder, and that is unknown, or could change the text's syntax.
 */
export function insertFolder(text: string, folder: string | undefined): string {
  if (!refersToFolder(text)) return text;
  if (folder === undefined)
    throw new FolderError(
      `it uses $${filesVariable}, but the driver cannot see where a container mounts the volume; set the attribute mount_path`,
    );
  if (/[{}"'`$\\\p{Cc}]/u.test(folder))
    throw new FolderError(
      `$${filesVariable} cannot be replaced with ${JSON.stringify(folder)}; use a folder without quotes, braces, backslashes or $`,
    );
  return text.replaceAll(referencePattern, folder);
}

/** Applies {@link insertFolder} to a constant or a template. */
export function insertFolderInMapping(mapping: Mapping, folder: string | undefined): Mapping {
  if (mapping.kind === 'value') return { ...mapping, value: insertFolder(mapping.value, folder) };
  if (!('format' in mapping) || mapping.format === undefined) return mapping;
  return { ...mapping, format: { ...mapping.format, text: insertFolder(mapping.format.text, folder) } };
}

/** Applies {@link insertFolder} to a file's template. */
export function insertFolderInFile(file: FileSpec, folder: string | undefined): FileSpec {
  if (file.format.kind !== 'template') return file;
  return { ...file, format: { ...file.format, text: insertFolder(file.format.text, folder) } };
}

export function buildFolderMapping(folder: string): Mapping {
  return { kind: 'value', origin: 'files', declaredIn: 'service', name: filesVariable, value: folder };
}

/**
 * Returns a warning if an argument is `/NAME` for one of the files. That is what a shell makes of
 * `$LOCKSTEP_FILES/NAME` without single quotes. It is no error, because the path may be one in a container.
 */
export function describeUnquotedFile(command: readonly string[], names: readonly string[]): string | undefined {
  const name = command.map((word) => /^(?:[^/]*=)?\/([^/]+)$/.exec(word)?.[1] ?? '').find((one) => names.includes(one));
  if (name === undefined) return undefined;
  return `the command has the argument /${name}; if you mean the service's file, write '$${filesVariable}/${name}' in single quotes, so that your shell leaves the variable alone`;
}
