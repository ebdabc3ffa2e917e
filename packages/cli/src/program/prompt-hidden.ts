import { stderr, stdin } from 'node:process';
import { StringDecoder } from 'node:string_decoder';

const interrupt = '\u0003';
const endOfInput = '\u0004';
/** Ctrl-U and Ctrl-W. The user cannot see where a word starts, so both erase everything. */
const erase = ['\u0015', '\u0017'];
const backspace = ['\u007f', '\b'];

/** A line end completes the input unless more follows within this time, as it does in a pasted key. */
const pasteGapMs = 100;

/**
 * Prompts on the terminal without echoing the input. Ctrl-C exits with code 130.
 *
 * @returns One line without its line end, or several pasted lines with theirs.
 */
export function promptHidden(prompt: string): Promise<string> {
  return new Promise((resolve) => {
    const decoder = new StringDecoder();
    const typed: string[] = [];
    let timer: NodeJS.Timeout | undefined;

    const restoreTerminal = (): void => {
      stdin.off('data', onData);
      stdin.setRawMode(false);
      stdin.pause();
      stderr.write('\n');
    };
    const finish = (): void => {
      restoreTerminal();
      const text = typed.join('').replaceAll(/\r\n?/g, '\n');
      // The user may press Enter after a paste that has its own line end.
      const content = text.replace(/\n+$/, '');
      resolve(content.includes('\n') ? `${content}\n` : content);
    };
    const onData = (chunk: Buffer): void => {
      clearTimeout(timer);
      for (const character of decoder.write(chunk)) {
        if (character === endOfInput) return finish();
        if (character === interrupt) {
          restoreTerminal();
          process.exit(130);
        }
        if (erase.includes(character)) typed.length = 0;
        else if (backspace.includes(character)) typed.pop();
        else typed.push(character);
      }
      if (/[\r\n]/.test(typed.at(-1) ?? '')) timer = setTimeout(finish, pasteGapMs);
    };

    // Echo must be off before the prompt appears, because a script can answer at once.
    stdin.setRawMode(true);
    stderr.write(prompt);
    stdin.resume();
    stdin.on('data', onData);
  });
}
