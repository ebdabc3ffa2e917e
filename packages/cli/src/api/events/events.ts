import { setTimeout } from 'node:timers/promises';
import type { Command } from 'commander';
import type { ApiClient } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';

/** Delay between reconnection attempts. With `retriesMax` attempts, this allows enough time for a node to restart. */
const retryDelayMs = 1_000;
const retriesMax = 60;

interface Options {
  readonly path?: string;
  readonly namespaces?: string;
  readonly after?: string;
  readonly count?: string;
}

/** Builds the `lockstep events` command, which streams cluster events. */
export function buildEventsCommand(connect: SessionFactory): Command {
  return command('events', 'subscribe to events: changed secrets, expiring certificates, stuck leases', []).addCommand(
    command('subscribe', 'print events as they happen, one line of JSON each', [
      "lockstep events subscribe 'kv*'",
      "lockstep events subscribe '*' --path=secret/data/app",
      "lockstep events subscribe 'kv-v2/data-*' --after=1204-1 --count=1",
    ])
      .argument('<types>', 'an event type such as kv-v2/data-write; * is a wildcard')
      .option('--path <path>', 'only events at or below this path')
      .option('--namespaces <patterns>', 'also events of these descendant namespaces, such as shop,shop/* or *')
      .option('--after <id>', 'resume after this event, if it is still retained')
      .option('--count <number>', 'exit after this number of events')
      .action(async (types: string, options: Options, self: Command) => {
        const { api, terminal } = connect(self);
        await subscribe({ api, terminal, types }, options);
      }),
  );
}

async function subscribe(
  { api, terminal, types }: { readonly api: ApiClient; readonly terminal: Terminal; readonly types: string },
  { path, namespaces, after = '', count }: Options,
): Promise<void> {
  let remaining = count === undefined ? Number.POSITIVE_INFINITY : parseCount(count);
  const controller = new AbortController();
  const take = (event: string): void => {
    if (remaining === 0) return;
    terminal.print(`${event}\n`);
    remaining -= 1;
    if (remaining === 0) controller.abort();
  };
  let position = after;
  for (let tries = 0; remaining > 0;) {
    const query = {
      json: true,
      ...(path === undefined ? {} : { path }),
      ...(namespaces === undefined ? {} : { namespaces }),
      ...(position === '' ? {} : { after: position }),
    };
    const listening = api.listen(`sys/events/subscribe/${types}`, query, { onEvent: take, signal: controller.signal });
    const ended = await listening.catch((error: unknown) => handleReconnectError(error, { isLater: tries > 0 }));
    if (remaining === 0) return;
    if (ended.kind === 'ended') {
      // Do not reconnect after a permanent failure. For example, WebSocket close code 1008 means that the token is
      // invalid or that the server no longer has the events needed to resume.
      if (ended.code === 1008 || ended.code === 1003) throw new CliError(remoteErrorExitCode, ended.reason);
      position = ended.position === '' ? position : ended.position;
      tries = 0;
      terminal.printError(`disconnected from the node (${ended.reason || ended.code}); resuming after ${position}\n`);
    } else if (position === '' || tries === retriesMax) throw new CliError(remoteErrorExitCode, ended.message);
    tries += 1;
    await setTimeout(retryDelayMs);
  }
}

/** Treats a 5xx on reconnection as retryable, because a restarting node is briefly sealed or has no leader. */
function handleReconnectError(
  error: unknown,
  { isLater }: { readonly isLater: boolean },
): { kind: 'not-sent'; message: string } {
  if (!isLater || !(error instanceof CliError) || (error.status ?? 0) < 500) throw error;
  return { kind: 'not-sent', message: error.message };
}

function parseCount(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw createLocalError(`--count must be a number greater than 0, not "${text}"`);
  return Number(text);
}
