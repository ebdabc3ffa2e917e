import { dirname, join } from 'node:path';
import { root } from '../../scripts/source-tree.ts';

/** What a page's commands find around them: the Node that the tests run on, and what it compiled before, which halves a command's time. */
export const aroundCommands: { readonly PATH: string; readonly NODE_COMPILE_CACHE: string } = {
  PATH: `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}`,
  NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'node'),
};

/** The commands of a page, as one bash script: its `sh` blocks in order, so that what one exports the next ones see. */
export function commandsOf(page: string): string {
  const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  return ['set -euo pipefail', ...blocks.map(checkPrints)].join('\n');
}

/** `command   # prints: text` is held to that text. */
function checkPrints(block: string): string {
  return block.replaceAll(/^(.*?\S)\s+# prints: (.*)$/gm, (_line, command: string, text: string) => {
    const wanted = `'${text.replaceAll("'", String.raw`'\''`)}'`;
    return `printed="$(${command})"; [ "$printed" = ${wanted} ] || { echo "printed: $printed, not: "${wanted} >&2; exit 1; }`;
  });
}
