import { controlCharacter, replaceControlCharacters } from '@lockstep/reports/control-characters';
import type { Terminal } from './terminal.ts';

/**
 * Returns a terminal that shows control characters as visible ones, so that no command has to replace them. Output to a
 * pipe or a file is unchanged.
 */
export function createSafeTerminal(terminal: Terminal): Terminal {
  const { print, printError, prompt, promptHidden, isStdoutTty = false, isStderrTty = isStdoutTty } = terminal;
  return {
    ...terminal,
    print: isStdoutTty ? (text) => print(toVisibleText(text)) : print,
    printError: isStderrTty ? (text) => printError(toVisibleText(text)) : printError,
    printUnchanged: terminal.printUnchanged ?? print,
    prompt: prompt && ((question) => prompt(toVisibleText(question))),
    promptHidden: promptHidden && ((question) => promptHidden(toVisibleText(question))),
  };
}

function toVisibleText(text: string): string {
  // A carriage return before a line feed overwrites nothing, and files that were saved on Windows have many.
  const replace = (replaceLines: (lines: string) => string): string =>
    text.split('\r\n').map(replaceLines).join('\r\n');
  const visible = replace(replaceControlCharacters);
  if (visible === text || !isJson(text)) return visible;
  // Programs also read JSON through a terminal, such as that of `kubectl exec -t`, and must get the same values.
  return replace((lines) => lines.replaceAll(controlCharacter, escapeForJson));
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function escapeForJson(character: string): string {
  return character.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
