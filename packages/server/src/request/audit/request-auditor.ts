import type { UnhashedAuditFields } from '@lockstep/audit/audited-data';
import type { AuditBroker } from '@lockstep/audit/audit-broker';
import {
  type AuditedCaller,
  type AuditedHeader,
  type AuditedRequest,
  type AuditedResponse,
  formatAuditRequest,
  formatAuditResponse,
} from '@lockstep/audit/entry';
import { AuditHasher } from '@lockstep/audit/audit-hasher';
import type { AuditLineFormat } from '@lockstep/audit/line-format';
import { UnauthenticatedAuditLimiter } from '@lockstep/audit/unauthenticated-limiter';
import { isListOperation } from '@lockstep/contract/operation';
import type { MountView, Reply } from '@lockstep/contract/engine';
import { errorTable, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { AuditHeaderConfig } from '@lockstep/engine-system/audit/facts.generated';
import type { Token } from '@lockstep/auth/token/lookup';
import { encodeNamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { ApiResponse, ApiRequest, RejectedRequest } from '../api-request.ts';
import type { SecretDeclarations } from '@lockstep/contract/secret-fields';
import { type Denial, DenialIdCodec } from './denials.ts';
import type { KeyringSource } from '../client-held-value-encryptor.ts';
import type { LoginFailure } from '../login/login-failures.ts';
import type { MaybeScopedRequest, Scope } from '../scope.ts';

/** The caller and mount to include in a request's audit line. */
export interface AuditedCallerAndMount {
  readonly caller: AuditedCaller | undefined;
  readonly mount:
    | {
        readonly engine: SecretDeclarations & { readonly kind: string };
        readonly view: Pick<MountView, 'path' | 'auditNonHmacKeys'>;
      }
    | undefined;
}

type TokenCaller = AuditedCaller & Pick<Token, 'namespace'>;

/** The audited fields of a request from a listener or from autopilot. */
export type AuditableRequest = Pick<
  ApiRequest,
  'requestId' | 'operation' | 'path' | 'data' | 'remoteAddress' | 'token'
> & {
  readonly transport: ApiRequest['transport'] | 'autopilot';
  readonly headerValues?: ApiRequest['headerValues'];
  readonly scope?: Scope;
};

/**
 * Writes a request's two audit lines: one before handling and one before responding. Each call resolves once a device has
 * the line.
 */
export interface RequestAuditWriter {
  readonly request: (context: AuditedCallerAndMount) => Promise<void>;
  readonly response: (reply: Reply) => Promise<void>;
  /** Audits an error at any stage of the request, even before it is authorized. */
  readonly refusal: (refusal: ApiResponse & { readonly kind: 'error' }, login?: LoginFailure) => Promise<void>;
}

/** The audit devices that a node writes to. */
export type AuditOutput = Pick<AuditBroker, 'record' | 'failures' | 'waitingCount' | 'reopen' | 'close'>;

/** Writes the audit lines for a node's requests and responses. */
export class RequestAuditor {
  readonly #lines: AuditOutput;
  readonly #sealController: KeyringSource;
  readonly #auditedHeaders: () => readonly AuditHeaderConfig[];
  /** Audit writers of requests that the node handles without an engine, kept until the response is audited. */
  readonly #localWriters = new WeakMap<ApiRequest, RequestAuditWriter>();
  /** Authenticated callers by request, including requests that are later denied. */
  readonly #callers = new WeakMap<object, TokenCaller>();
  readonly #unauthenticated: UnauthenticatedAuditLimiter;
  /** Returns whether a rejected unauthenticated request gets an audit line of its own, or is only counted. */
  readonly admitUnauthenticatedLine: (address: string) => boolean | Promise<boolean>;
  readonly denials: DenialIdCodec;
  /** By keyring. Weak, so that the HMAC key and the cached plaintext are released when the node is sealed. */
  readonly #hashers = new WeakMap<object, AuditHasher>();

  constructor(options: {
    readonly lines: AuditOutput;
    readonly sealController: KeyringSource;
    /** Returns the request headers that are configured for auditing. */
    readonly auditedHeaders?: () => readonly AuditHeaderConfig[];
    /** Replaces the auditor's own limiter. Request workers use the main thread's. */
    readonly admitUnauthenticatedLine?: (address: string) => Promise<boolean>;
  }) {
    this.#lines = options.lines;
    this.#auditedHeaders = options.auditedHeaders ?? (() => []);
    this.#unauthenticated = new UnauthenticatedAuditLimiter({
      nowMs: () => performance.now(),
      record: async (members) => await this.#lines.record('response', () => members),
      after: (ms, run) => {
        const timer = setTimeout(run, ms);
        timer.unref();
        return () => clearTimeout(timer);
      },
    });
    this.admitUnauthenticatedLine =
      options.admitUnauthenticatedLine ?? ((address) => this.#unauthenticated.tryAcquire(address));
    this.#sealController = options.sealController;
    this.denials = new DenialIdCodec(options.sealController);
  }

  get waitingCount(): number {
    return this.#lines.waitingCount;
  }

  /** Number of failed writes to audit devices since process start. */
  get deviceFailures(): { readonly request: number; readonly response: number } {
    return this.#lines.failures;
  }

  /** Returns the HMAC that represents `text` in the audit log. */
  fingerprint(text: string): string {
    // Do not cache this hash, because a client could fill the cache with arbitrary input.
    return this.#currentFingerprints().hashBytes(Buffer.from(text));
  }

  /** Records the caller as soon as it is authenticated, so that a later error is attributed to it. */
  setCaller(request: ApiRequest, caller: TokenCaller): void {
    this.#callers.set(request, caller);
  }

  /** Returns an id with which an operator can look up why the request was denied. */
  createDenialId(
    request: MaybeScopedRequest,
    refused: Pick<Denial, 'atMs' | 'path' | 'anyOf' | 'needsSudo' | 'broken' | 'equivalentPath'>,
  ): string {
    const caller = this.#callers.get(request);
    const { accessor = '', displayName = '', policies = [], namespace: tokenNamespace = '' } = caller ?? {};
    return this.denials.createId({
      ...refused,
      accessor,
      displayName,
      policies,
      tokenNamespace,
      namespace: encodeNamespaceId(request.scope?.id ?? rootNamespace),
    });
  }

  begin(request: AuditableRequest): RequestAuditWriter {
    let isUnauthenticated = true;
    const requestFields = new Map<AuditLineFormat, string>();
    let headers: readonly AuditedHeader[] | undefined;
    let fingerprints: AuditHasher | undefined;
    let mount: AuditedCallerAndMount['mount'];
    // Retain the HMAC key, so that a request that seals this node can still write its response line.
    const current = (): AuditHasher => (fingerprints ??= this.#currentFingerprints());
    const formatRequest = (context: AuditedCallerAndMount | undefined, form: AuditLineFormat): string => {
      const cached = requestFields.get(form);
      if (cached !== undefined) return cached;
      mount = context?.mount;
      const caller = context?.caller ?? this.#callers.get(request);
      isUnauthenticated = caller === undefined;
      headers ??= selectHeaders(request, this.#auditedHeaders());
      const formatted = formatAuditRequest(current(), toAuditedRequest(request, { context, headers }), caller, form);
      requestFields.set(form, formatted);
      return formatted;
    };
    const isList = request.operation !== undefined && isListOperation(request.operation);
    const auditLine = (response: AuditedResponse, form: AuditLineFormat): string =>
      `${formatRequest(undefined, form)},${formatAuditResponse(current(), response, { isUnauthenticated, isList, form })}`;
    return {
      request: async (context) => await this.#lines.record('request', (form) => formatRequest(context, form)),
      response: async (reply) =>
        await this.#lines.record('response', (form) =>
          auditLine(toAuditedResponse(reply, selectNonHmacKeys(mount, isList ? 'list' : 'response')), form),
        ),
      refusal: async (refusal, login) => {
        // Rate-limit the audit lines of unauthenticated rejections. If the request line was already written, always
        // write the response line too.
        const isAnonymousRejection = requestFields.size === 0 && !this.#callers.has(request);
        if (isAnonymousRejection && !(await this.admitUnauthenticatedLine(request.remoteAddress))) return;
        await this.#recordRefusal(refusal, (form) => auditLine(toAuditedError(refusal, login), form));
      },
    };
  }

  /** Writes a line that a request worker has formatted. */
  recordFormatted(...line: Parameters<AuditOutput['record']>): Promise<void> {
    return this.#lines.record(...line);
  }

  /** Writes the request line of a node-local request, after authentication. */
  async beginLocal(request: ApiRequest, caller: AuditedCaller | undefined): Promise<void> {
    const lines = this.begin(request);
    await lines.request({ caller, mount: undefined });
    this.#localWriters.set(request, lines);
  }

  /** Returns the audit writer that `beginLocal` created for the request. */
  getLocalWriter(request: ApiRequest): RequestAuditWriter | undefined {
    return this.#localWriters.get(request);
  }

  /** Writes the single audit line of a request that a listener rejected. */
  async recordListenerRejection({ refusal, ...request }: RejectedRequest): Promise<void> {
    if (!this.#unauthenticated.tryAcquire(request.remoteAddress)) return;
    const fingerprints = this.#currentFingerprints();
    const requestFields: AuditedRequest = {
      id: request.requestId,
      operation: request.operation ?? 'unknown',
      path: request.path,
      data: undefined,
      remoteAddress: request.remoteAddress,
      transport: request.transport,
      token: request.token?.reveal(),
      mount: undefined,
    };
    const auditLine = `${formatAuditRequest(fingerprints, requestFields, undefined)},${formatAuditResponse(fingerprints, toAuditedError(refusal), { isUnauthenticated: true })}`;
    await this.#recordRefusal(refusal, () => auditLine);
  }

  /**
   * Reopens the devices after log rotation. Rejects if one fails to open, in which case that device keeps its old
   * target.
   */
  async reopen(): Promise<void> {
    await this.#lines.reopen();
  }

  async close(): Promise<void> {
    await this.#unauthenticated.close();
    await this.#lines.close();
  }

  async #recordRefusal(
    refusal: RejectedRequest['refusal'],
    formatFields: (form: AuditLineFormat) => string,
  ): Promise<void> {
    try {
      await this.#lines.record('response', formatFields);
    } catch (cause) {
      // If the request was rejected, report that nothing changed. The default audit error would wrongly say that the
      // request may have taken effect.
      if (!errorTable[refusal.code].refused) throw cause;
      throw new LockstepError(
        'unavailable',
        'the request was refused, and this could not be audited; nothing was changed',
        { cause },
      );
    }
  }

  #currentFingerprints(): AuditHasher {
    const { state } = this.#sealController.barrier;
    if (state.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
    // Always derive the HMAC key from the first key version, so that audit logs remain searchable after a key rotation.
    const hasher = this.#hashers.get(state.keyring) ?? new AuditHasher(state.keyring.getStableKey('audit'));
    this.#hashers.set(state.keyring, hasher);
    return hasher;
  }
}

function toAuditedError(refusal: RejectedRequest['refusal'], login?: LoginFailure): AuditedResponse {
  return { kind: 'refused', error: [refusal.code, ...refusal.messages].join(': '), login };
}

function toAuditedRequest(
  request: AuditableRequest,
  {
    context,
    headers,
  }: { readonly context: AuditedCallerAndMount | undefined; readonly headers: readonly AuditedHeader[] },
): AuditedRequest {
  return {
    id: request.requestId,
    operation: request.operation,
    namespace: request.scope,
    path: request.path,
    data: request.data as JsonObject,
    remoteAddress: request.remoteAddress,
    transport: request.transport,
    token: request.token?.reveal(),
    mount:
      context?.mount === undefined ? undefined : { type: context.mount.engine.kind, point: context.mount.view.path },
    headers,
    nonHmac: selectNonHmacKeys(context?.mount, 'request'),
  };
}

/** Returns the fields that the mount excludes from hashing, and its engine's secret fields. */
function selectNonHmacKeys(
  mount: AuditedCallerAndMount['mount'],
  part: 'request' | 'response' | 'list',
): UnhashedAuditFields | undefined {
  if (mount === undefined) return undefined;
  const { engine, view } = mount;
  if (engine.hasSecretBodies === true && part !== 'list') return { engine, keys: [] };
  return { engine, keys: view.auditNonHmacKeys?.[part === 'request' ? 'request' : 'response'] ?? [] };
}

function selectHeaders(
  { headerValues }: AuditableRequest,
  audited: readonly AuditHeaderConfig[],
): readonly AuditedHeader[] {
  if (headerValues === undefined) return [];
  return audited.flatMap(({ name, isHashed }) => {
    const values = headerValues(name);
    return values.length === 0 ? [] : [{ name, values, isHashed }];
  });
}

function toAuditedResponse(
  { raw, data, auth, lease, wrapped }: Reply,
  nonHmac: UnhashedAuditFields | undefined,
): AuditedResponse {
  const audited = raw === undefined ? data : { content_type: raw.contentType, bytes: raw.body.length };
  return { kind: 'succeeded', data: audited, auth, leaseId: lease?.id, wrapped, nonHmac };
}
