import { setTimeout } from 'node:timers/promises';
import type { Command } from 'commander';
import type { Api } from '../api.ts';
import { command, type Connect } from '../command.ts';
import { exitRemote, Failure, localFailure } from '../failure.ts';
import type { Terminal } from '../terminal.ts';

/** Delay between reconnection attempts. All attempts together outlast a node restart. */
const againMs = 1_000;
const triesMax = 60;

interface Options {
  readonly path?: string;
  readonly after?: string;
  readonly count?: string;
}

/** Builds `events`, which streams cluster events. */
export function eventsCommand(connect: Connect): Command {
  return command('events', 'subscribe to events: changed secrets, expiring certificates, stuck leases', []).addCommand(
    command('subscribe', 'print events as they happen, one line of JSON each', [
      "lockstep events subscribe 'kv*'",
      "lockstep events subscribe '*' -path=secret/data/app",
      "lockstep events subscribe 'kv-v2/data-*' -after=1204-1 -count=1",
    ])
      .argument('<types>', 'an event type such as kv-v2/data-write; * is a wildcard')
      .option('--path <path>', 'only events at or below this path')
      .option('--after <id>', 'resume after this event, if it is still retained')
      .option('--count <number>', 'exit after this number of events')
      .action(async (types: string, options: Options, self: Command) => {
        const { api, terminal } = connect(self);
        await subscribe({ api, terminal, types }, options);
      }),
  );
}

async function subscribe(
  { api, terminal, types }: { readonly api: Api; readonly terminal: Terminal; readonly types: string },
  { path, after = '', count }: Options,
): Promise<void> {
  let left = count === undefined ? Number.POSITIVE_INFINITY : countOf(count);
  const enough = new AbortController();
  const take = (event: string): void => {
    if (left === 0) return;
    terminal.print(`${event}\n`);
    left -= 1;
    if (left === 0) enough.abort();
  };
  let position = after;
  for (let tries = 0; left > 0; ) {
    const query = {
      json: true,
      ...(path === undefined ? {} : { path }),
      ...(position === '' ? {} : { after: position }),
    };
    const listening = api.listen(`sys/events/subscribe/${types}`, query, { take, signal: enough.signal });
    const ended = await listening.catch((fault: unknown) => notYet(fault, { isLater: tries > 0 }));
    if (left === 0) return;
    if (ended.kind === 'ended') {
      // WebSocket close code 1008 (policy violation): the token is no longer valid, or missed events are no longer
      // retained.
      if (ended.code === 1008 || ended.code === 1003) throw new Failure(exitRemote, ended.reason);
      position = ended.position === '' ? position : ended.position;
      tries = 0;
      terminal.printError(`disconnected from the node (${ended.reason || ended.code}); resuming after ${position}\n`);
    } else if (position === '' || tries === triesMax) throw new Failure(exitRemote, ended.message);
    tries += 1;
    await setTimeout(againMs);
  }
}

/** Treats a 5xx on reconnection as retryable, because a restarting node is briefly sealed or has no leader. */
function notYet(fault: unknown, { isLater }: { readonly isLater: boolean }): { kind: 'not-sent'; message: string } {
  if (!isLater || !(fault instanceof Failure) || (fault.status ?? 0) < 500) throw fault;
  return { kind: 'not-sent', message: fault.message };
}

function countOf(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw localFailure(`--count must be a number greater than 0, not "${text}"`);
  return Number(text);
}
