import { randomInt } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { generatedSeedMax } from './limits.ts';

/** Parses a command-line option. Throws `invalid-input` unless it is an integer within `range`. */
export function parseIntegerOption(
  name: string,
  text: string,
  range: { readonly min: number; readonly max: number },
): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= range.min && value <= range.max) return value;
  throw new LockstepError(
    'invalid-input',
    `--${name} must be an integer from ${range.min} to ${range.max}, got "${text}"`,
  );
}

export function generateSeed(): string {
  return String(randomInt(generatedSeedMax));
}

/** Runs `main` and sets the exit code. Invalid arguments print the usage and set code 2. */
export async function runProgram(main: () => Promise<number>, usage: string): Promise<void> {
  try {
    process.exitCode = await main();
  } catch (error) {
    const isUsage = error instanceof TypeError || (error instanceof LockstepError && error.code === 'invalid-input');
    process.stderr.write(
      isUsage
        ? `${error.message}\n\n${usage}`
        : `${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
    );
    process.exitCode = isUsage ? 2 : 1;
  }
}
