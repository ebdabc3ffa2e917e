import { dirname, join } from 'node:path';
import { root } from '../../scripts/source-tree.ts';

/** Environment for documentation commands: the test's Node and its compile cache, which halves their run time. */
export const aroundCommands: { readonly PATH: string; readonly NODE_COMPILE_CACHE: string } = {
  PATH: `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}`,
  NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'node'),
};

/** Joins the `sh` blocks of a Markdown page into one bash script, so that they share variables. */
export function commandsOf(page: string): string {
  const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  return ['set -euo pipefail', ...blocks.map(checkPrints)].join('\n');
}

/** Turns each `# prints: text` annotation into an assertion on the command's output. */
function checkPrints(block: string): string {
  return block.replaceAll(/^(.*?\S)\s+# prints: (.*)$/gm, (_line, command: string, text: string) => {
    const wanted = `'${text.replaceAll("'", String.raw`'\''`)}'`;
    return `printed="$(${command})"; [ "$printed" = ${wanted} ] || { echo "printed: $printed, not: "${wanted} >&2; exit 1; }`;
  });
}
