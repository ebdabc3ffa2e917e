// Checks many services at a limited share of the node's time.
import { setTimeout as sleep } from 'node:timers/promises';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { NamespaceId, type TimeMs } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ServiceResult } from '@lockstep/reports/service-reports';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import { internalMountId } from '@lockstep/storage/mounts';
import { serviceNamespacePrefix } from '../../../../apply/services/namespace-index.ts';
import { createRequesterCall } from '../../../../request/nested-requests.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { isNamespaceLive, readScope, type Scope } from '../../../../request/scope.ts';
import { checkService, stepKinds } from '../diagnosis/check.ts';
import { createServiceContext, type SharedReads } from '../diagnosis/context.ts';

/** Time for which a scan runs between two pauses. */
const sliceMs = 20;
/** Time for which the checks of a scan share what they have read of a host group. */
const sharedReadsMsMax = 5_000;
/** Maximum length of a result's message, which bounds that memory and the response. */
const messageLengthMax = 300;

export type Verdict = Pick<ServiceResult, 'result' | 'message'>;

/**
 * Returns a function that checks one service, and must not be called concurrently.
 * Its verdict does not depend on a client.
 */
export function startScan(
  runtime: Runtime,
  signal: AbortSignal,
  dutyCycle: number,
): (scope: Scope, name: string, now: TimeMs) => Promise<Verdict> {
  // Denials are in the memory of the other members.
  const kinds = new Set(stepKinds.filter((kind) => kind !== 'denial'));
  let resumedMs = performance.now();
  let shared: (SharedReads & { readonly scope: Scope; readonly untilMs: number }) | undefined;
  return async (scope, name, now) => {
    const busyMs = performance.now() - resumedMs;
    if (busyMs > sliceMs) {
      await sleep(Math.min(sharedReadsMsMax, busyMs / dutyCycle - busyMs), undefined, { signal }).catch(
        () => undefined,
      );
      resumedMs = performance.now();
    }
    if (shared?.scope !== scope || resumedMs > shared.untilMs)
      shared = { scope, untilMs: resumedMs + sharedReadsMsMax, hosts: new Map(), drift: new Map() };
    try {
      const view = resolveMount(runtime, scope, 'list', 'sys/services')?.view;
      assert(view !== undefined, 'every namespace has a service mount');
      const call = createRequesterCall(runtime, { job: { now, signal } }, view);
      const { steps } = await withWorkBudget(() =>
        checkService({ ...createServiceContext(runtime, call, name), scan: shared }, kinds, []),
      );
      const step = steps.find(({ result }) => result === 'failed') ?? steps.find(({ result }) => result !== 'ok');
      if (step === undefined) return { result: 'ok', message: '' };
      return { result: step.result, message: shorten(`${step.kind} ${step.subject}: ${step.message}`) };
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      return { result: 'unchecked', message: shorten(`the check ended with an error: ${error.message}`) };
    }
  };
}

function shorten(message: string): string {
  return message.length > messageLengthMax ? `${message.slice(0, messageLengthMax).toWellFormed()}…` : message;
}

/** Yields the namespaces that have services, and reads no other. */
export async function* scanServiceScopes(runtime: Pick<Runtime, 'state'>): AsyncGenerator<Scope> {
  for await (const key of scanKeys(runtime.state(internalMountId), serviceNamespacePrefix)) {
    const id = NamespaceId(key.slice(serviceNamespacePrefix.length));
    if (isNamespaceLive(runtime, id)) yield readScope(runtime, id);
  }
}
