import { rootNamespace } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { applyWorkPerMs, proposedWorkMax } from '../../limits.ts';
import { type Proposal, ProposalWindow, proposedWorkTimeoutMs, waitingProposalBytesMax } from './proposal-window.ts';

/** Returns a window that one proposal has filled. */
function createFullWindow() {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  const setTimer = (ms: number, run: () => void): (() => void) => {
    const timer = { atMs: nowMs + ms, run };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const advance = (ms: number): void => {
    nowMs += ms;
    for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run();
  };
  const window = new ProposalWindow({ nowMs: () => nowMs, setTimer });
  const releases = [window.charge(proposedWorkMax)];
  const started: string[] = [];
  const create = (tenant: string, client: string, work = proposedWorkMax): Proposal => ({
    shareKeys: [tenant, client],
    bytes: 1,
    start: () => {
      started.push(tenant + client);
      releases.push(window.charge(work));
    },
  });
  const completeAll = (elapsedMs = proposedWorkMax / applyWorkPerMs + 5): readonly string[] => {
    for (const release of releases.splice(0)) release();
    advance(elapsedMs);
    return started.splice(0);
  };
  return { window, advance, started, create, completeAll };
}

test("starts all of a tenant's cheap proposals between two expensive ones of another", () => {
  const { window, create, completeAll } = createFullWindow();
  for (const client of ['1', '1', '2']) window.add(create('a', client));
  for (let count = 0; count < 3; count++) window.add(create('b', '1', 50));
  expect([completeAll(), completeAll(), completeAll()]).toEqual([['a1'], ['b1', 'b1', 'b1', 'a2'], ['a1']]);
});

test('stays full for the duration of work that was refused at once', () => {
  const { window, create, completeAll } = createFullWindow();
  window.add(create('a', '1'));
  expect([completeAll(5), completeAll()]).toEqual([[], ['a1']]);
});

test('continues after a proposal without an outcome, and never starts a removed one', () => {
  const { window, advance, started, create } = createFullWindow();
  const removed = create('a', '1');
  const kept = create('a', '2');
  expect([window.add(removed), window.add(kept), window.remove(removed)]).toEqual([true, true, true]);
  advance(proposedWorkTimeoutMs);
  expect([started, window.remove(kept)]).toEqual([['a2'], false]);
});

test("keeps memory for other clients when one client's backlog is refused", () => {
  const { window, create } = createFullWindow();
  const add = (client: string): boolean =>
    window.add({ ...create(rootNamespace, client), bytes: 0.4 * waitingProposalBytesMax });
  expect(['1', '1', '2', '3'].map(add)).toEqual([true, false, true, false]);
});

test('keeps memory for other tenants when one tenant uses many tokens', () => {
  const { window, create } = createFullWindow();
  const add = (tenant: string, client: string): boolean =>
    window.add({ ...create(tenant, client), bytes: waitingProposalBytesMax / 100 });
  for (let client = 0; client < 100; client++) add('a', `${client}`);
  expect([add('b', '1'), add('b', '1')]).toEqual([true, true]);
});
