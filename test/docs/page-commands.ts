import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';

/**
 * Environment for running the commands in the documentation. They use the test's Node executable, and its compile cache
 * for speed.
 */
export const docCommandEnv: { readonly [name in 'PATH' | 'NODE_COMPILE_CACHE' | 'LOCKSTEP_REQUEST_WORKERS']: string } =
  {
    PATH: `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}`,
    NODE_COMPILE_CACHE: join(repositoryRoot, 'node_modules', '.cache', 'node'),
    LOCKSTEP_REQUEST_WORKERS: process.env['LOCKSTEP_REQUEST_WORKERS'] ?? '0',
  };

/** Finds a file of `.ci/install-tools`, relative to a directory on the `PATH`. */
export const findTool = (path: string): string | undefined =>
  docCommandEnv.PATH.split(delimiter)
    .map((directory) => join(directory, path))
    .find((file) => existsSync(file));

/** Joins the `sh` blocks of a Markdown page into one bash script, so that they share variables. */
export function extractShellScript(page: string): string {
  const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  return ['set -euo pipefail', ...blocks.map(addOutputAssertions)].join('\n');
}

/** Turns each `# prints: text` annotation into an assertion on the command's output. */
function addOutputAssertions(block: string): string {
  return block.replaceAll(/^(.*?\S)\s+# prints: (.*)$/gm, (_line, command: string, text: string) => {
    const expected = `'${text.replaceAll("'", String.raw`'\''`)}'`;
    return `printed="$(${command})"; [ "$printed" = ${expected} ] || { echo "printed: $printed, not: "${expected} >&2; exit 1; }`;
  });
}

/** A fenced block of a page. A first line such as `# orders.yaml` names the file that the block shows. */
export interface PageBlock {
  readonly language: string;
  readonly text: string;
  readonly file: string | undefined;
}

export function listBlocks(page: string): readonly PageBlock[] {
  return [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, language = '', text = '']) => ({
    language,
    text,
    file: /^# (\S*\.\S+)\n/.exec(text)?.[1],
  }));
}

/** Returns the script of an `sh` block, or one that writes the file that the block shows. */
export function getBlockScript({ language, text, file }: PageBlock): string {
  if (language === 'sh') return `set -euo pipefail\n${addOutputAssertions(text)}`;
  return file === undefined ? '' : `mkdir -p ${dirname(file)} && cat > ${file} <<'BLOCK'\n${text}BLOCK`;
}

/** Adapts the restore commands of snapshots.md to a shell on a node, and to the administrator of cluster-file.md. */
export function adaptRestoreCommands(block: string): string {
  return block
    .replace('ssh root@node-1.example.com ', '')
    .replace('~/latest.snapshot', 'monday.snapshot')
    .replace('admin password=- < secrets/admin-password', 'mia password="$MIA_PASSWORD"');
}

/** Reports whether a block belongs on a host: a file with an absolute path, or commands that say so. */
export const isForHost = ({ file, text }: PageBlock): boolean =>
  file?.startsWith('/') ?? text.startsWith('# On the host');
