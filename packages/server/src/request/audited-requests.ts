import type { Devices } from '@lockstep/audit/devices';
import {
  type AuditedCaller,
  type AuditedHeader,
  type AuditedRequest,
  type AuditedResponse,
  requestPart,
  responsePart,
} from '@lockstep/audit/entry';
import { Fingerprints } from '@lockstep/audit/fingerprint';
import type { LineForm } from '@lockstep/audit/line-form';
import { StrangersTally } from '@lockstep/audit/strangers-tally';
import { isListing } from '@lockstep/contract/operation';
import type { Reply } from '@lockstep/contract/engine';
import { errorTable, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { AuditHeaderConfig } from '@lockstep/engine-system/audit/facts.generated';
import type { DoorReply, DoorRequest, RefusedRequest } from './door.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import { type Denial, Denials } from './denials.ts';

/** The caller and mount to include in a request's audit line. */
export interface AuditedAs {
  readonly caller: AuditedCaller | undefined;
  readonly mount: { readonly engine: { readonly kind: string }; readonly view: { readonly path: string } } | undefined;
}

/** The audited fields of a request from a listener or from autopilot. */
export type AskedOf = Pick<DoorRequest, 'requestId' | 'operation' | 'path' | 'data' | 'remoteAddress' | 'token'> & {
  readonly door: DoorRequest['door'] | 'autopilot';
  readonly headerValues?: DoorRequest['headerValues'];
};

/**
 * Writes a request's two audit lines: one before handling and one before responding. Each call resolves once a sink has
 * the line.
 */
export interface AuditedRequestLines {
  readonly request: (as: AuditedAs) => Promise<void>;
  readonly response: (reply: Reply) => Promise<void>;
  /** Audits an error at any stage, even before admission. */
  readonly refusal: (refusal: DoorReply & { readonly kind: 'error' }) => Promise<void>;
}

/** The audit devices that a node writes to. */
export type AuditLines = Pick<Devices, 'record' | 'failures' | 'waitingCount' | 'reopen' | 'close'>;

/** Writes the audit lines for a node's requests and responses. */
export class AuditedRequests {
  readonly #lines: AuditLines;
  readonly #keeper: SealKeeper;
  readonly #shownHeaders: () => readonly AuditHeaderConfig[];
  /** Audit writers of node-local requests whose request line is written. */
  readonly #begun = new WeakMap<DoorRequest, AuditedRequestLines>();
  /** Authenticated callers by request, including requests that are later denied. */
  readonly #callers = new WeakMap<object, AuditedCaller>();
  readonly #strangers: StrangersTally;
  readonly denials: Denials;
  #fingerprints: { readonly keyring: object; readonly of: Fingerprints } | undefined;

  constructor(parts: {
    readonly lines: AuditLines;
    readonly keeper: SealKeeper;
    /** Returns the request headers that are configured for auditing. */
    readonly shownHeaders?: () => readonly AuditHeaderConfig[];
  }) {
    this.#lines = parts.lines;
    this.#shownHeaders = parts.shownHeaders ?? (() => []);
    this.#strangers = new StrangersTally({
      nowMs: () => performance.now(),
      record: async (members) => await this.#lines.record('response', () => members),
      after: (ms, run) => {
        const timer = setTimeout(run, ms);
        timer.unref();
        return () => clearTimeout(timer);
      },
    });
    this.#keeper = parts.keeper;
    this.denials = new Denials(parts.keeper);
  }

  get waitingCount(): number {
    return this.#lines.waitingCount;
  }

  /** Number of failed writes to audit devices since process start. */
  get sinkFailures(): { readonly request: number; readonly response: number } {
    return this.#lines.failures;
  }

  /** Returns the HMAC that represents `text` in the audit log. */
  fingerprintOf(text: string): string {
    // Bypass the cache, because the input is client-controlled.
    return this.#currentFingerprints().ofBytes(Buffer.from(text));
  }

  /** Records the caller as soon as it is authenticated, so that a later error is attributed to it. */
  identified(request: DoorRequest, caller: AuditedCaller): void {
    this.#callers.set(request, caller);
  }

  /** Returns an id with which an operator can look up why the request was denied. */
  denialOf(request: DoorRequest, refused: Pick<Denial, 'atMs' | 'path' | 'anyOf' | 'needsSudo' | 'broken'>): string {
    const caller = this.#callers.get(request);
    const { accessor = '', displayName = '', policies = [] } = caller ?? {};
    return this.denials.idOf({ ...refused, accessor, displayName, policies });
  }

  begin(request: AskedOf): AuditedRequestLines {
    let isStranger = true;
    const asked = new Map<LineForm, string>();
    let headers: readonly AuditedHeader[] | undefined;
    let fingerprints: Fingerprints | undefined;
    // Retain the HMAC key, so that a request that seals this node can still write its response line.
    const current = (): Fingerprints => (fingerprints ??= this.#currentFingerprints());
    const part = (as: AuditedAs | undefined, form: LineForm): string => {
      const known = asked.get(form);
      if (known !== undefined) return known;
      const caller = as?.caller ?? this.#callers.get(request);
      isStranger = caller === undefined;
      headers ??= shownOf(request, this.#shownHeaders());
      const made = requestPart(current(), auditedRequest(request, { as, headers }), caller, form);
      asked.set(form, made);
      return made;
    };
    const isList = request.operation !== undefined && isListing(request.operation);
    const line = (response: AuditedResponse, form: LineForm): string =>
      `${part(undefined, form)},${responsePart(current(), response, { toStranger: isStranger, isList, form })}`;
    return {
      request: async (as) => await this.#lines.record('request', (form) => part(as, form)),
      response: async (reply) => await this.#lines.record('response', (form) => line(answered(reply), form)),
      refusal: async (refusal) => {
        // A request line must always be followed by a response line.
        const isLone = asked.size === 0 && !this.#callers.has(request);
        if (isLone && !this.#strangers.hasLine(request.remoteAddress)) return;
        await this.#recordRefusal(refusal, (form) => line(refusedWith(refusal), form));
      },
    };
  }

  /** Writes the request line of a node-local request, after authentication. */
  async beginLocal(request: DoorRequest, caller: AuditedCaller | undefined): Promise<void> {
    const lines = this.begin(request);
    await lines.request({ caller, mount: undefined });
    this.#begun.set(request, lines);
  }

  /** Returns the audit writer that `beginLocal` created for the request. */
  begun(request: DoorRequest): AuditedRequestLines | undefined {
    return this.#begun.get(request);
  }

  /** Writes the single audit line of a request that a listener rejected. */
  async refusedAtDoor({ refusal, ...request }: RefusedRequest): Promise<void> {
    if (!this.#strangers.hasLine(request.remoteAddress)) return;
    const fingerprints = this.#currentFingerprints();
    const asked: AuditedRequest = {
      id: request.requestId,
      operation: request.operation ?? 'unknown',
      path: request.path,
      data: undefined,
      remoteAddress: request.remoteAddress,
      door: request.door,
      token: request.token?.reveal(),
      mount: undefined,
    };
    const line = `${requestPart(fingerprints, asked, undefined)},${responsePart(fingerprints, refusedWith(refusal), { toStranger: true })}`;
    await this.#recordRefusal(refusal, () => line);
  }

  /**
   * Reopens the devices after log rotation. Rejects if one fails to open, in which case that device keeps its old
   * target.
   */
  async reopen(): Promise<void> {
    await this.#lines.reopen();
  }

  async close(): Promise<void> {
    await this.#strangers.close();
    await this.#lines.close();
  }

  async #recordRefusal(refusal: RefusedRequest['refusal'], membersIn: (form: LineForm) => string): Promise<void> {
    try {
      await this.#lines.record('response', membersIn);
    } catch (cause) {
      // The default audit error says that the request may have taken effect, which is wrong for a rejected request.
      if (!errorTable[refusal.code].refused) throw cause;
      throw new LockstepError(
        'unavailable',
        'the request was refused, and this could not be audited; nothing was changed',
        { cause },
      );
    }
  }

  #currentFingerprints(): Fingerprints {
    const { state } = this.#keeper.barrier;
    if (state.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
    // The HMAC key always derives from the first key version, so values remain searchable after a rotation.
    if (this.#fingerprints?.keyring !== state.keyring)
      this.#fingerprints = { keyring: state.keyring, of: new Fingerprints(state.keyring.lastingKey('audit')) };
    return this.#fingerprints.of;
  }
}

function refusedWith(refusal: RefusedRequest['refusal']): AuditedResponse {
  return { kind: 'refused', error: [refusal.code, ...refusal.messages].join(': ') };
}

function auditedRequest(
  request: AskedOf,
  { as, headers }: { readonly as: AuditedAs | undefined; readonly headers: readonly AuditedHeader[] },
): AuditedRequest {
  return {
    id: request.requestId,
    operation: request.operation,
    path: request.path,
    data: request.data as JsonObject,
    remoteAddress: request.remoteAddress,
    door: request.door,
    token: request.token?.reveal(),
    mount: as?.mount === undefined ? undefined : { type: as.mount.engine.kind, point: as.mount.view.path },
    headers,
  };
}

function shownOf({ headerValues }: AskedOf, shown: readonly AuditHeaderConfig[]): readonly AuditedHeader[] {
  if (headerValues === undefined) return [];
  return shown.flatMap(({ name, isHashed }) => {
    const values = headerValues(name);
    return values.length === 0 ? [] : [{ name, values, isHashed }];
  });
}

function answered({ raw, data, auth, lease, wrapped }: Reply): AuditedResponse {
  const shown = raw === undefined ? data : { content_type: raw.contentType, bytes: raw.body.length };
  return { kind: 'answered', data: shown, auth, leaseId: lease?.id, wrapped };
}
