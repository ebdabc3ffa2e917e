import { generateKeyPairSync } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { requireText } from '@lockstep/client/rotation/responses';
import { Secret } from '@lockstep/contract/secret';
import type { Requester, SpiffeSpec } from '../workload/options.ts';
import { isRefusedAs, sendRequest } from '../workload/send-request.ts';
import type { StepQueue } from '../workload/step-queue.ts';
import { RenewalSchedule } from './renewal-schedule.ts';
import type { WorkloadCertificate } from './renewed-certificate.ts';

/** The SPIFFE engine's maximum batch. */
const svidBatchSizeMax = 100;

interface PendingMint {
  readonly request: JsonObject;
  readonly resolve: (svid: JsonObject) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly client: Requester;
  readonly path: string;
  readonly ttl: number | undefined;
  readonly mints: PendingMint[];
}

/** Mints X.509-SVIDs for keys that it generates. Calls for one token and role that arrive together share a request. */
export class SvidMinter {
  readonly #open = new Set<Batch>();
  readonly #schedules = new WeakMap<Requester, RenewalSchedule>();
  readonly #steps: StepQueue;
  readonly #generateKey: () => SvidKey;

  constructor(steps: StepQueue, generateKey: () => SvidKey = generateSvidKey) {
    this.#steps = steps;
    this.#generateKey = generateKey;
  }

  /** Returns the schedule of the SVIDs that `client` mints. Only those can share a request. */
  getSchedule(client: Requester): RenewalSchedule {
    const schedule = this.#schedules.get(client) ?? new RenewalSchedule();
    this.#schedules.set(client, schedule);
    return schedule;
  }

  async mint(client: Requester, spec: SpiffeSpec, signal: AbortSignal): Promise<WorkloadCertificate> {
    const { publicKey, privateKey } = this.#generateKey();
    const minting = new Promise<JsonObject>((resolve, reject) => {
      this.#findBatch(client, spec).mints.push({
        request: { public_key: publicKey, workload: spec.workload },
        resolve,
        reject,
      });
    });
    const svid = await resolveUndefinedOnAbort(minting, signal);
    if (svid === undefined) throw signal.reason;
    return {
      chain: `${requireText(svid, 'certificate')}\n`,
      key: Secret.fromText(privateKey),
      serialNumber: requireText(svid, 'serial_number'),
      spiffeId: requireText(svid, 'spiffe_id'),
      expiresMs: Number(svid['expiration']) * 1_000,
    };
  }

  #findBatch(client: Requester, { mount, role, ttlSeconds: ttl }: SpiffeSpec): Batch {
    const path = `${mount}/role/${role}/mintx509`;
    for (const batch of this.#open)
      if (batch.client === client && batch.path === path && batch.ttl === ttl && batch.mints.length < svidBatchSizeMax)
        return batch;
    const batch: Batch = { client, path, ttl, mints: [] };
    this.#open.add(batch);
    void this.#sendWhenComplete(batch);
    return batch;
  }

  async #sendWhenComplete(batch: Batch): Promise<void> {
    // Each workload learns of a taint in a step of its own, so the batch stays open for one round of steps.
    await this.#steps.waitForBatch();
    this.#open.delete(batch);
    await sendBatch(batch);
  }
}

/** A key pair in PEM: SubjectPublicKeyInfo and PKCS #8. */
export interface SvidKey {
  readonly publicKey: string;
  readonly privateKey: string;
}

/** Generates a P-256 key. */
export function generateSvidKey(): SvidKey {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
}

/** Settles every mint of the batch, and never rejects. */
async function sendBatch(batch: Batch): Promise<void> {
  const { client, path, ttl, mints } = batch;
  const requests = mints.map(({ request }) => request);
  const data = { ...(mints.length === 1 ? requests[0] : { requests }), ttl };
  try {
    const response = await sendRequest(client, { operation: 'write', path, data }, { idempotencyKeys: 'none' });
    const { svids = [response] } = response;
    for (const [index, { resolve }] of mints.entries()) resolve((Array.isArray(svids) && svids[index]) || {});
  } catch (error) {
    // One invalid request fails the whole batch, and a policy's allowed_parameters can deny a batch. Send each alone.
    if (mints.length > 1 && isRefusedAs(error, 'invalid-input', 'denied'))
      await Promise.all(mints.map((mint) => sendBatch({ ...batch, mints: [mint] })));
    else for (const { reject } of mints) reject(error);
  }
}

/** Mints a JWT-SVID. */
export async function mintJwtSvid(client: Requester, spec: SpiffeSpec, audience: readonly string[]): Promise<Secret> {
  const { mount, role, workload, ttlSeconds: ttl } = spec;
  const request = {
    operation: 'write',
    path: `${mount}/role/${role}/mintjwt`,
    data: { audience, workload, ttl },
  } as const;
  return Secret.fromText(requireText(await sendRequest(client, request, { idempotencyKeys: 'none' }), 'token'));
}
