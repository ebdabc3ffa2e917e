import { getErrorMessage } from '@lockstep/contract/errors';

/** A function call that is sent to a worker thread or child process. `module` is a URL. */
export interface OffloadedFunctionCall {
  readonly module: string;
  readonly exportName: string;
  readonly argument: unknown;
}

/** Imports a module and calls the named export. Never rejects: an error is returned as its message. */
export async function runOffloadedFunction(call: OffloadedFunctionCall): Promise<OffloadResult> {
  try {
    const loaded: { readonly [name: string]: (argument: unknown) => unknown } = await import(call.module);
    return { result: await loaded[call.exportName]?.(call.argument) };
  } catch (error) {
    return { error: getErrorMessage(error) };
  }
}

export interface OffloadTask {
  readonly module: URL;
  readonly exportName: string;
  readonly argument: unknown;
  readonly isIsolated?: boolean;
  readonly isShort?: boolean;
}

export type OffloadResult = { readonly result: unknown } | { readonly error: string };

/** A job's result. `residentBytes` is the memory that the child process still uses after the job. */
export type IsolatedProcessResult = OffloadResult & { readonly residentBytes: number };
