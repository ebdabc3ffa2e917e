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

/** What an audit line says of a request besides the request: who asked, and which mount it reached. */
export interface AuditedAs {
  readonly caller: AuditedCaller | undefined;
  readonly mount: { readonly engine: { readonly kind: string }; readonly view: { readonly path: string } } | undefined;
}

/** What a request asks, whether it came by a door or is autopilot's own. */
export type AskedOf = Pick<DoorRequest, 'requestId' | 'operation' | 'path' | 'data' | 'remoteAddress' | 'token'> & {
  readonly door: DoorRequest['door'] | 'autopilot';
  readonly headerValues?: DoorRequest['headerValues'];
};

/** One request's two audit lines: before the work, and before the answer. Each resolves once a sink holds its line. */
export interface AuditedRequestLines {
  readonly request: (as: AuditedAs) => Promise<void>;
  readonly response: (reply: Reply) => Promise<void>;
  /** A refusal at any point; also of a request that was never admitted. */
  readonly refusal: (refusal: DoorReply & { readonly kind: 'error' }) => Promise<void>;
}

/** Where the lines of a node go. */
export type AuditLines = Pick<Devices, 'record' | 'failures' | 'waitingCount' | 'reopen' | 'close'>;

/** The audit of one node. */
export class AuditedRequests {
  readonly #lines: AuditLines;
  readonly #keeper: SealKeeper;
  readonly #shownHeaders: () => readonly AuditHeaderConfig[];
  /** Those that wrote their first line, of requests that a node answers by itself. */
  readonly #begun = new WeakMap<DoorRequest, AuditedRequestLines>();
  /** Whose token is known, also where the request goes no further. */
  readonly #callers = new WeakMap<object, AuditedCaller>();
  readonly #strangers: StrangersTally;
  readonly denials: Denials;
  #fingerprints: { readonly keyring: object; readonly of: Fingerprints } | undefined;

  constructor(parts: {
    readonly lines: AuditLines;
    readonly keeper: SealKeeper;
    /** Headers of requests that operators want to see. */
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

  /** Lines that a device did not take, since the start. */
  get sinkFailures(): { readonly request: number; readonly response: number } {
    return this.#lines.failures;
  }

  /** What stands in the audit for this text. */
  fingerprintOf(text: string): string {
    // Not remembered: anybody may ask for anything.
    return this.#currentFingerprints().ofBytes(Buffer.from(text));
  }

  /** To be told as soon as a token is known: a refusal's line then says whose request it was. */
  identified(request: DoorRequest, caller: AuditedCaller): void {
    this.#callers.set(request, caller);
  }

  /** The id by which it can be learnt why a request was refused. */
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
    // Those of the beginning, so that the request that seals this node gets its second line too.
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
        // Where the first line was written, the second one belongs to it.
        const isLone = asked.size === 0 && !this.#callers.has(request);
        if (isLone && !this.#strangers.hasLine(request.remoteAddress)) return;
        await this.#recordRefusal(refusal, (form) => line(refusedWith(refusal), form));
      },
    };
  }

  /** The first line of a request that the node answers by itself, once it is known who asks. */
  async beginLocal(request: DoorRequest, caller: AuditedCaller | undefined): Promise<void> {
    const lines = this.begin(request);
    await lines.request({ caller, mount: undefined });
    this.#begun.set(request, lines);
  }

  /** The lines that `beginLocal` began. */
  begun(request: DoorRequest): AuditedRequestLines | undefined {
    return this.#begun.get(request);
  }

  /** The one line of a request that a door refused by itself. */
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

  /** Opens the devices' targets anew, after a tool moved a file away. Those that can't be opened keep what they had; then it rejects. */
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
      // What the trail says of a response, that the work may be done, is too careful here.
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
    // The key is the first version's for ever, so that a value is found again after a rotation.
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
