import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import { externalKeyConfigPrefix, readExternalKeyConfig } from '@lockstep/engine-system/external-keys';
import type { ExternalKeyConfig, SystemFact } from '@lockstep/engine-system/facts.generated';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { getTenantId } from '../../../request/scope.ts';
import { formatFailedNode } from '../../../background/member-queries.ts';
import type { ConfigUse, ExternalSigner } from './external-signer.ts';
import { checkQueryTimeoutMs, checkTimeoutMs } from './limits.ts';
import { listConfigNames, listGrants } from './records.ts';
import type { Members } from './verify-write.ts';

/** A node repeats its last health check for this long, so that requests cannot cause unbounded signatures. */
const healthCacheMs = 5_000;

/** The error of each key that cannot sign or is unsuitable, by `CONFIG:KEY`. */
type Failures = readonly (readonly [reference: string, error: string])[];

/** Returns the route that has every node sign with every key of the request's namespace. */
export function createHealthRoute(
  runtime: LogWriter,
  signer: ExternalSigner,
  { consensus, memberQueries }: Members,
): Route<SystemFact> {
  const check = createCachedCheck(runtime, signer);
  const query = memberQueries.define(consensus, {
    topic: 'external-key-health',
    timeoutMs: checkQueryTimeoutMs,
    handle: async ({ namespace }: { readonly namespace: NamespaceId }) => ({
      kind: 'checked' as const,
      failures: await check(namespace),
    }),
  });
  return createRouteFactory<SystemFact>().harmless({
    operation: 'read',
    path: 'external-keys/health',
    summary: 'Check that every node can sign with every external key',
    fields: {},
    handle: async (call) => {
      const keys = (await listConfigs(call.state)).flatMap((config) =>
        config.keys.map((key) => ({ key: `${config.name}:${key.name}`, grants: listGrants(call.state, key) })),
      );
      const members = keys.length === 0 ? [] : consensus.status().members;
      const outcomes = await query(
        members,
        () => ({ namespace: call.namespace.id }),
        call.signal,
        getTenantId(call.namespace),
      );
      const checked = outcomes.filter((outcome) => outcome.kind === 'checked');
      const listErrors = (wanted: string) =>
        checked.flatMap(({ node, failures }) =>
          failures.filter(([reference]) => reference === wanted).map(([, error]) => ({ node: node.name, error })),
        );
      const data = {
        keys: keys.map((key) => ({ ...key, errors: listErrors(key.key) })),
        nodes: checked.map(({ node }) => node.name),
        failed_nodes: outcomes.filter((outcome) => outcome.kind === 'refused').map(formatFailedNode),
      };
      return { reply: { data } };
    },
  });
}

/** Returns a function that checks the keys of a namespace on this node. Only a change to a config skips the cache. */
function createCachedCheck(runtime: LogWriter, signer: ExternalSigner): (namespace: NamespaceId) => Promise<Failures> {
  const recent = new Map<string, { expiresMs: number; readonly failures: Promise<Failures> }>();
  return async (namespace) => {
    const signal = AbortSignal.timeout(checkTimeoutMs);
    await runtime.confirmRead(performance.now() + checkTimeoutMs);
    for (const [id, { expiresMs }] of recent) if (expiresMs < performance.now()) recent.delete(id);
    const state = runtime.state(getNamespaceMounts(namespace).system);
    const results = (await listConfigs(state)).map((config) => {
      const id = `${namespace} ${config.name} ${state.version(externalKeyConfigPrefix + config.name)}`;
      const entry = recent.get(id) ?? {
        expiresMs: Number.POSITIVE_INFINITY,
        failures: checkKeys(signer, { namespace, config, signal }).finally(() => {
          entry.expiresMs = performance.now() + healthCacheMs;
        }),
      };
      recent.set(id, entry);
      return entry.failures;
    });
    return (await Promise.all(results)).flat();
  };
}

async function checkKeys(signer: ExternalSigner, use: ConfigUse): Promise<Failures> {
  const failures: Failures[number][] = [];
  for (const key of use.config.keys)
    try {
      await signer.checkKey(use, key);
      // Reading the key checks its attributes. They can change, and a write with `verify=false` did not check them.
      await signer.readPublicKey(use, key);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      failures.push([`${use.config.name}:${key.name}`, error.message]);
    }
  return failures;
}

async function listConfigs(state: ReadableState): Promise<readonly ExternalKeyConfig[]> {
  return (await listConfigNames(state)).flatMap((name) => readExternalKeyConfig(state, name) ?? []);
}
