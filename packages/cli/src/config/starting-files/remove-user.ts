import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getStringArrayField } from '@lockstep/contract/json';
import { isMap, isScalar, isSeq, type YAMLSeq } from 'yaml';
import { listClusterFiles } from '../cluster-file/file-options.ts';
import { readClusterFileForPlan } from '../cluster-file/read-file.ts';
import { parseYamlFile, readClusterFileText } from '../cluster-file/strict-yaml.ts';
import { createLocalError } from '../../program/failure.ts';
import { describeFileError } from '../../program/user-files.ts';

const manualEditHint = 'Remove the name there, and try again.';

/**
 * Deletes the file that `config add-user` wrote, and removes the name from the members of every group in the folder.
 *
 * @param report - Receives a line for each changed file.
 * @throws {CliError} If the user has no file of their own, or a membership needs a manual edit.
 *   It can then be repeated.
 */
export function removeUser(folder: string, name: string, report: (line: string) => void): void {
  const files = listClusterFiles({ file: [folder] });
  const own = join(folder, `user-${name}.yaml`);
  const resources = readClusterFileForPlan(files, {});
  const declared = resources.filter(({ place }) => place.startsWith(`${own}:`));
  if (declared.map(({ path }) => path).join() !== `identity/entity/name/${name}`)
    throw createLocalError(
      `${own} must exist, and declare only ${name}`,
      'Check --folder, or edit the files yourself.',
    );
  for (const { namespace = '', data, place } of resources)
    if (namespace !== '' && getStringArrayField(data, 'members').includes(namespace.replaceAll(/[^/]+/g, '..') + name))
      throw createLocalError(`${place} lists ${name} in the namespace ${namespace}`, manualEditHint);
  const edits = files.map((file) => ({ file, text: removeMemberships(file, readClusterFileText(file), name) }));
  try {
    for (const { file, text } of edits) {
      if (text === readClusterFileText(file)) continue;
      writeFileSync(file, text, { flush: true });
      report(`Removed ${name} from ${file}`);
    }
    rmSync(own);
  } catch (error) {
    throw createLocalError(`cannot change the files in ${folder}: ${describeFileError(error)}`);
  }
  report(`Deleted ${own}`);
}

/** Edits the text, because formatting the document again would change other lines. */
function removeMemberships(file: string, text: string, name: string): string {
  const { document } = parseYamlFile(file, text);
  const identity = document.get('identity');
  for (const { value } of isMap(identity) ? identity.items : []) {
    const members = isMap(value) ? value.get('members') : undefined;
    const edited = isSeq(members) ? removeItem(text, members, name) : text;
    if (edited !== text) return removeMemberships(file, edited, name);
  }
  const groups = Object.values<{ readonly members?: readonly string[] } | null>(document.toJS()?.identity ?? {});
  if (groups.some((group) => group?.members?.includes(name)))
    throw createLocalError(`${file} lists ${name} with a YAML anchor or alias`, manualEditHint);
  return text;
}

function removeItem(text: string, list: YAMLSeq, name: string): string {
  // An anchor would pass to the next member, who would then join every group that has its alias.
  const item = list.items.filter(isScalar).find(({ value, anchor }) => value === name && anchor === undefined);
  const [start, end] = item?.range ?? [];
  if (start === undefined) return text;
  const before = text.slice(0, start);
  const after = text.slice(end);
  if (list.flow === true)
    return /^\s*,/.test(after) ? before + after.replace(/^\s*, */, '') : before.replace(/,\s*$/, '') + after;
  // A group without a list would keep its members.
  if (list.items.length === 1) return `${before.replace(/-\s+$/, '')}  []${after}`;
  return before.replace(/ *-\s+$/, '') + after.replace(/^[^\n]*\n?/, '');
}
