import type { AuditLineFormat } from '@lockstep/audit/line-format';
import type { AuditActionsPage } from '@lockstep/audit/newest-actions';
import { type ErrorCode, fieldError, LockstepError } from '@lockstep/contract/errors';
import type { DeviceRecord } from '@lockstep/engine-system/audit/facts.generated';
import { auditSearchTimeoutMs } from '../../limits.ts';
import type { WorkerPool } from '../../offload/worker-pool.ts';
import type { AuditDeviceConfig } from './audit-config.ts';
import { toAuditDeviceConfig } from './node-devices.ts';
import { prepareAuditDevice } from './prepare-device.ts';
import type { AuditFileSearchParams, AuditSearchResult } from './search-audit.ts';
import { AuditSearchQueue } from './search-queue.ts';

/** A search of one node's audit log. Nodes exchange it as JSON. */
export interface AuditSearchRequestToNode {
  /** Name of the file audit device to search. If undefined, the node's first file device is searched. */
  readonly device: string | undefined;
  /** Search filters. The token accessor may be given in plain text or as its HMAC. */
  readonly query: AuditFileSearchParams['query'];
}

export type AuditSearchResponseFromNode =
  | { readonly kind: 'page'; readonly device: string; readonly page: AuditActionsPage }
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly message: string };

interface SearchDependencies {
  readonly configured: readonly AuditDeviceConfig[];
  /** Returns the devices enabled through the API, or undefined while the state is unreadable. */
  readonly enabled: () => readonly DeviceRecord[] | undefined;
  readonly fingerprint: (text: string) => string;
  readonly offload: Pick<WorkerPool, 'run'>;
}

/**
 * Searches this node's audit files, for itself and for other members. The member that received the client's request has
 * authorized and audited it. Refuses searches until `open` is called.
 */
export class NodeAuditSearcher {
  readonly #onFault: (error: unknown) => void;
  readonly #queue = new AuditSearchQueue();
  #dependencies: SearchDependencies | undefined;

  /** @param onFault - Receives unexpected errors, whose details are never sent to the client. */
  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  open(dependencies: SearchDependencies): void {
    this.#dependencies = dependencies;
  }

  /** Returns one page of matching requests, or the reason for the failure. Never rejects. */
  async search(request: AuditSearchRequestToNode): Promise<AuditSearchResponseFromNode> {
    return await this.#search(request).catch((error: unknown) => this.#toRefusal(error));
  }

  readonly onMemberRequest = (request: Uint8Array, done: (response: Uint8Array) => void): void => {
    const handle = async (): Promise<AuditSearchResponseFromNode> =>
      await this.#search(JSON.parse(Buffer.from(request).toString()));
    void handle()
      .catch((error: unknown) => this.#toRefusal(error))
      .then((response) => done(Buffer.from(JSON.stringify(response))));
  };

  async #search({ device, query }: AuditSearchRequestToNode): Promise<AuditSearchResponseFromNode> {
    if (this.#dependencies === undefined) throw new LockstepError('unavailable', 'the node is starting');
    const { configured, enabled, fingerprint, offload } = this.#dependencies;
    const others = (enabled() ?? []).map((record) => toAuditDeviceConfig(record, undefined));
    const { name, path, form } = findFileDevice([...configured, ...others], device);
    const { accessor } = query;
    const isAsLogged = accessor === undefined || form.showsAccessors || accessor.startsWith('hmac-sha256:');
    const argument: AuditFileSearchParams = {
      path,
      query: isAsLogged ? query : { ...query, accessor: fingerprint(accessor) },
    };
    const module = new URL('./search-audit.ts', import.meta.url);
    const deadlineMs = performance.now() + auditSearchTimeoutMs;
    const result = await this.#queue.run(() => {
      if (performance.now() > deadlineMs)
        throw new LockstepError('deadline-exceeded', 'timed out waiting for other audit searches: try again');
      return offload.run<AuditSearchResult>({ module, exportName: 'searchAudit', argument });
    });
    return result.kind === 'page' ? { ...result, device: name } : result;
  }

  #toRefusal(error: unknown): AuditSearchResponseFromNode {
    if (error instanceof LockstepError) return { kind: 'refused', code: error.code, message: error.message };
    this.#onFault(error);
    return { kind: 'refused', code: 'internal', message: "internal error; see the node's log" };
  }
}

function findFileDevice(
  devices: readonly AuditDeviceConfig[],
  input: string | undefined,
): { readonly name: string; readonly path: string; readonly form: AuditLineFormat } {
  const wanted = input?.replace(/\/$/, '');
  for (const device of devices) {
    const { name = 'file' } = device;
    if (wanted !== undefined && name !== wanted) continue;
    const { writer, form } = prepareAuditDevice(device);
    if (writer.target.kind === 'file') return { name, path: writer.target.path, form };
  }
  if (wanted !== undefined) throw fieldError('device', 'must be an audit device that is a file');
  throw new LockstepError('failed-precondition', 'the node has no file audit device to search');
}
