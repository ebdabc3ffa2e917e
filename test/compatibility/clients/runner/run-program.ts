import { type SpawnOptions, spawn } from 'node:child_process';

export type Command = readonly [string, ...string[]];

export interface ProgramResult {
  readonly status: number;
  /** Standard output, then standard error. */
  readonly output: string;
}

/**
 * Runs a program and returns its status and output. Never rejects: the status is 127 if the program cannot start, and 1
 * if it is killed.
 */
export function runProgram([command, ...args]: Command, options: SpawnOptions): Promise<ProgramResult> {
  return new Promise((resolve) => {
    const child = spawn(command, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    let out = '';
    let errors = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    child.on('error', (error) => resolve({ status: 127, output: error.message }));
    child.on('close', (code) => resolve({ status: code ?? 1, output: `${out}\n${errors}` }));
  });
}
