import type { BenchCommand } from './protocol.ts';

/** A request sent as JSON over a child process's IPC channel. */
export interface IpcRequest {
  readonly id: number;
  readonly question: BenchCommand;
}

export interface IpcResponse {
  readonly id: number;
  readonly answer?: unknown;
  readonly error?: string;
}

/** Handles IPC requests in a child process, and exits when the parent disconnects. */
export function serveParentRequests(handle: (command: BenchCommand) => Promise<unknown>): void {
  const reply = (response: IpcResponse): void => void process.send?.(JSON.stringify(response));
  process.on('message', (text) => {
    const { id, question: command }: IpcRequest = JSON.parse(String(text));
    handle(command).then(
      (result) => reply({ id, answer: result }),
      (error: unknown) => reply({ id, error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
    );
  });
  process.on('disconnect', () => process.exit(0));
}
