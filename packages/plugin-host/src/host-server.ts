import { setTimeout as pause } from 'node:timers/promises';
import { Server, type sendUnaryData, type ServerUnaryCall, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import type { BackendOptions, BackendStorage, SystemView } from './backend.ts';
import { reportedVaultVersion } from './go-plugin/handshake.ts';
import { empty, type GrpcMethod } from './go-plugin/messages.ts';
import {
  concurrentStorageCallsMax,
  storageKeyBytesMax,
  storageListBytesMax,
  storageListKeysMax,
  storageValueBytesMax,
} from './limits.ts';
import { encodeAlias, encodeMap, toNanoseconds } from './wire/encode-request.ts';
import {
  clusterMethod,
  constantMethodPaths,
  defaultTtlMethod,
  deleteMethod,
  entityMethod,
  environmentMethod,
  getMethod,
  groupsMethod,
  listMethod,
  listPageMethod,
  maxTtlMethod,
  passwordMethod,
  putMethod,
  refusedMethods,
} from './wire/host-messages.ts';

/** Number of keys that a listing reads before it checks its limits again. */
const storageListPageKeys = 5_000;
/** Maximum calls of one backend that wait for their turn. Further calls fail. */
const waitingStorageCallsMax = 128;
/** Sustained rate of one backend's storage and system view calls. Faster calls wait, so they cannot occupy the node. */
const storageCallsPerSecondMax = 2_000;

type AddMethod = <Q, R>(method: GrpcMethod<Q, R>, handle: (request: Q) => Promise<R>) => void;

/**
 * Creates the gRPC server through which one backend reaches its storage and system view.
 *
 * @param closed - After it aborts, no call reaches `storage` or `system`, not even one that was already waiting.
 */
export function createHostServer({ storage, system }: BackendOptions, closed: AbortSignal): Server {
  const server = new Server({
    // Leave room, so that a value slightly over the limit gets the error that names the limit.
    'grpc.max_receive_message_length': 2 * storageValueBytesMax,
    // A Go client waits for a free stream, so a plugin with one connection never finds the queue full.
    'grpc.max_concurrent_streams': concurrentStorageCallsMax + waitingStorageCallsMax / 2,
    'grpc.enable_channelz': 0,
  });
  const queue = new CallQueue();
  const add: AddMethod = <Q, R>({ path, request, reply }: GrpcMethod<Q, R>, handle: (request: Q) => Promise<R>) => {
    const serve = (call: ServerUnaryCall<Q, R>, done: sendUnaryData<R>): void => {
      const result = queue.run(async () => {
        if (closed.aborted || call.cancelled) throw new LockstepError('unavailable', 'the mount is not served here');
        return await handle(call.request);
      });
      result.then(
        (value) => done(null, value),
        (error: unknown) => {
          const details = error instanceof LockstepError ? error.message : 'internal error';
          done({ code: status.UNKNOWN, details });
        },
      );
    };
    server.register(path, serve, reply.encode, request.decode, 'unary');
  };
  addStorage(add, storage);
  addSystemView(add, system);
  for (const path of constantMethodPaths) add({ path, request: empty, reply: empty }, async () => ({}));
  for (const [path, reason] of Object.entries(refusedMethods))
    add({ path, request: empty, reply: empty }, () =>
      Promise.reject(new LockstepError('unsupported-operation', reason)),
    );
  return server;
}

function addStorage(add: AddMethod, storage: BackendStorage): void {
  add(getMethod, async ({ key }) => {
    const value = await storage.get(checkKey(key));
    return { entry: value && { key, value } };
  });
  add(putMethod, async ({ entry }) => {
    if (entry === undefined || entry.key === '') throw new LockstepError('invalid-input', 'a storage key is required');
    if (entry.value.length > storageValueBytesMax)
      throw new LockstepError('too-large', `a storage value may have at most ${storageValueBytesMax} bytes`);
    // Copy the value, which would otherwise keep the whole network buffer alive.
    await storage.put(checkKey(entry.key), Buffer.from(entry.value));
    return {};
  });
  add(deleteMethod, async ({ key }) => {
    await storage.delete(checkKey(key));
    return {};
  });
  const list = async (prefix: string, after: string, limit: number): Promise<{ readonly keys: readonly string[] }> => {
    const keys: string[] = [];
    for (let bytes = 0, wanted = limit > 0 ? limit : Infinity; keys.length < wanted;) {
      const page = {
        after: checkLength(keys.at(-1) ?? after),
        limit: Math.min(wanted - keys.length, storageListPageKeys),
      };
      const names = await storage.list(checkKey(prefix), page);
      for (const name of names) keys.push(name);
      bytes += Buffer.byteLength(names.join(''));
      if (keys.length > storageListKeysMax || bytes > storageListBytesMax)
        throw new LockstepError(
          'too-large',
          `a storage listing may have at most ${storageListKeysMax} keys and ${storageListBytesMax} bytes`,
        );
      if (names.length < page.limit) break;
    }
    return { keys };
  };
  add(listMethod, ({ prefix }) => list(prefix, '', 0));
  add(listPageMethod, ({ prefix, after, limit }) => list(prefix, after, Number(limit)));
}

function addSystemView(add: AddMethod, system: SystemView): void {
  add(defaultTtlMethod, async () => ({ ttl: toNanoseconds(system.getLeaseTtls().defaultSeconds) }));
  add(maxTtlMethod, async () => ({ ttl: toNanoseconds(system.getLeaseTtls().maxSeconds) }));
  add(clusterMethod, async () => system.getCluster());
  add(environmentMethod, async () => ({ environment: { vaultVersion: reportedVaultVersion } }));
  add(passwordMethod, async ({ key }) => ({ password: await system.generatePassword(checkLength(key)) }));
  add(entityMethod, async ({ key }) => {
    const entity = await system.findEntity(checkLength(key));
    return {
      entity: entity && { ...entity, metadata: encodeMap(entity.metadata), aliases: entity.aliases.map(encodeAlias) },
    };
  });
  add(groupsMethod, async ({ key }) => {
    const groups = await system.listGroups(checkLength(key));
    return { groups: groups.map((group) => ({ ...group, metadata: encodeMap(group.metadata) })) };
  });
}

/** Vault refuses `..` in a key, and plugins rely on that when they build keys from a caller's input. */
function checkKey(key: string): string {
  if (checkLength(key).split('/').includes('..'))
    throw new LockstepError('invalid-input', 'a storage key must not contain the segment ".."');
  return key;
}

function checkLength(key: string): string {
  if (Buffer.byteLength(key) > storageKeyBytesMax)
    throw new LockstepError('invalid-input', `a key may have at most ${storageKeyBytesMax} bytes`);
  return key;
}

/** Runs one backend's calls to the node in order of arrival, within the limits on concurrency and rate. */
class CallQueue {
  readonly #limiter = new ConcurrencyLimiter(
    { inFlightMax: concurrentStorageCallsMax, queuedMax: waitingStorageCallsMax },
    () => new LockstepError('rate-limited', `the plugin has ${waitingStorageCallsMax} storage calls waiting`),
  );
  /** The time at which the calls so far would have ended at the maximum rate. */
  #busyUntilMs = 0;

  /** Rejects with `rate-limited` if too many calls are waiting. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    return await this.#limiter.run(() => this.#limitRate().then(work));
  }

  /** Allows a burst of one second's calls. */
  async #limitRate(): Promise<void> {
    const nowMs = performance.now();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs - 1_000) + 1_000 / storageCallsPerSecondMax;
    if (this.#busyUntilMs > nowMs) await pause(this.#busyUntilMs - nowMs);
  }
}
