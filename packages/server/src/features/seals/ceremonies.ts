import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import type { PgpKey } from '@lockstep/seal/pgp-keys';
import { shamirKind, sharesOf } from '@lockstep/seal/seal-configuration';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { ceremonyIdleMs } from '../../limits.ts';
import { changeConfiguration, type ConfigurationParts, rotateKeyring } from './change-configuration.ts';
import { recordFacts, type RecordingHost, recordRootToken } from './record-root-token.ts';
import { Rekey, type RekeyWanted } from './rekey.ts';
import { drawOtp, generationStatus, RootGeneration } from './root-generation.ts';
import { ShareQuorum } from './share-quorum.ts';

/** A validated step of a key ceremony: a rekey or generate-root operation that needs a quorum of key shares. */
export type CeremonyStep =
  | { readonly of: 'rekey'; readonly step: 'read' | 'cancel' | 'read-verification' | 'restart-verification' }
  | ({ readonly of: 'rekey'; readonly step: 'start' } & RekeyWanted)
  | { readonly of: 'rekey'; readonly step: 'update' | 'verify'; readonly key: string; readonly nonce: string }
  | { readonly of: 'generate-root'; readonly step: 'read' }
  | { readonly of: 'generate-root'; readonly step: 'start'; readonly pgpKey: PgpKey | undefined }
  /** An unauthenticated client may cancel only before the first share is submitted. */
  | { readonly of: 'generate-root'; readonly step: 'cancel'; readonly mayEndAny: boolean }
  | { readonly of: 'generate-root'; readonly step: 'update'; readonly key: string; readonly nonce: string };

export interface CeremoniesParts extends ConfigurationParts {
  readonly host: RecordingHost;
  readonly wallMs: () => number;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
}

interface UnderWay<T> {
  readonly it: T;
  lastStepMs: number;
}

/**
 * Runs rekey and generate-root operations. Their state is held only in the leader's memory, so shares are never
 * persisted. Operators must start again after a leader change or an idle timeout.
 */
export class Ceremonies {
  readonly #parts: CeremoniesParts;
  #rekey: UnderWay<Rekey> | undefined;
  #generation: UnderWay<RootGeneration> | undefined;

  constructor(parts: CeremoniesParts) {
    this.#parts = parts;
  }

  /** Runs one step on the leader. Throws a `LockstepError` if the step is rejected. */
  async take(asked: CeremonyStep): Promise<JsonObject> {
    this.#forgetOld();
    return asked.of === 'rekey' ? await this.#takeRekey(asked) : await this.#takeGeneration(asked);
  }

  async #takeRekey(asked: CeremonyStep & { readonly of: 'rekey' }): Promise<JsonObject> {
    if (this.#rekey?.it.isComingIntoForce === true && asked.step !== 'read')
      throw new LockstepError('failed-precondition', 'the new keys are being activated: check the progress');
    switch (asked.step) {
      case 'read':
        return this.#rekey?.it.status() ?? noRekey(this.#required());
      case 'start':
        return this.#startRekey(asked);
      case 'cancel':
        this.#endRekey();
        return {};
      case 'update': {
        const { it } = this.#requireRekey();
        requireNonce(asked.nonce, { nonce: it.quorum.nonce, what: 'rekey' });
        return this.#stepped(await it.update(asked.key), () => this.#endRekey());
      }
      case 'read-verification':
        return this.#requireRekey('no rekey configuration found').it.verificationStatus();
      case 'restart-verification':
        return this.#requireRekey('no rekey configuration found').it.restartVerification();
      case 'verify':
        return this.#stepped(await this.#requireRekey('no rekey configuration found').it.verify(asked), () =>
          this.#endRekey(),
        );
      default:
        return asked satisfies never;
    }
  }

  #startRekey({ shares, threshold, requiresVerification, pgpKeys, backsUp }: RekeyWanted): JsonObject {
    if (this.#rekey !== undefined) throw new LockstepError('failed-precondition', 'rekey already in progress');
    const { keeper, wallMs, nowMs } = this.#parts;
    const it = new Rekey({ shares, threshold, requiresVerification, pgpKeys, backsUp }, this.#newQuorum(), {
      keeper,
      random: randomBytes,
      change: (make) => changeConfiguration(this.#parts, make),
      rotate: () => rotateKeyring(this.#parts, wallMs),
      backUp: async (backup) => {
        const fact = systemFacts.encode({ type: 'sharesBackedUp', ...backup });
        const { host } = this.#parts;
        await recordFacts(host, host.mounts.system, { facts: [fact], what: 'the backup of the new keys' });
      },
    });
    this.#rekey = { it, lastStepMs: nowMs() };
    return it.status();
  }

  #requireRekey(message = 'no barrier rekey in progress'): UnderWay<Rekey> {
    if (this.#rekey === undefined) throw new LockstepError('failed-precondition', message);
    this.#rekey.lastStepMs = this.#parts.nowMs();
    return this.#rekey;
  }

  #endRekey(): void {
    this.#rekey?.it.forget();
    this.#rekey = undefined;
  }

  async #takeGeneration(asked: CeremonyStep & { readonly of: 'generate-root' }): Promise<JsonObject> {
    switch (asked.step) {
      case 'read':
        return (
          this.#generation?.it.status() ?? generationStatus({ nonce: '', progress: 0, required: this.#required() })
        );
      case 'start': {
        if (this.#generation !== undefined)
          throw new LockstepError('failed-precondition', 'root generation already in progress');
        const createToken = (): Promise<Secret> => recordRootToken(this.#parts.host, this.#parts.wallMs());
        const cover = asked.pgpKey ?? { otp: drawOtp(randomBytes) };
        const it = new RootGeneration(this.#newQuorum(), { cover, createToken });
        this.#generation = { it, lastStepMs: this.#parts.nowMs() };
        return it.started();
      }
      case 'cancel':
        if ((this.#generation?.it.quorum.given ?? 0) > 0 && !asked.mayEndAny)
          throw new LockstepError(
            'denied',
            'key shares were already submitted: cancel with an authorized token, or wait until the attempt expires',
          );
        this.#endGeneration();
        return {};
      case 'update': {
        if (this.#generation === undefined)
          throw new LockstepError('failed-precondition', 'no root generation in progress');
        const { it } = this.#generation;
        requireNonce(asked.nonce, { nonce: it.quorum.nonce, what: 'root generation' });
        this.#generation.lastStepMs = this.#parts.nowMs();
        return this.#stepped(await it.update(asked.key), () => this.#endGeneration());
      }
      default:
        return asked satisfies never;
    }
  }

  #endGeneration(): void {
    this.#generation?.it.quorum.forget();
    this.#generation = undefined;
  }

  #stepped({ reply, isOver }: { readonly reply: JsonObject; readonly isOver: boolean }, end: () => void): JsonObject {
    if (isOver) end();
    return reply;
  }

  #forgetOld(): void {
    const oldestMs = this.#parts.nowMs() - ceremonyIdleMs;
    const { configuration } = this.#parts.keeper;
    const setId = Buffer.from((configuration && sharesOf(configuration)?.setId) ?? []);
    // A ceremony is also stale if the key shares were replaced after it started.
    const isOld = (one: UnderWay<{ readonly quorum: ShareQuorum }> | undefined): boolean =>
      one !== undefined && (one.lastStepMs < oldestMs || !setId.equals(one.it.quorum.guarded.setId));
    if (isOld(this.#rekey) && this.#rekey?.it.isComingIntoForce !== true) this.#endRekey();
    if (isOld(this.#generation)) this.#endGeneration();
  }

  #newQuorum(): ShareQuorum {
    const clusterId = this.#parts.keeper.configuration?.clusterId ?? '';
    return new ShareQuorum({ clusterId, guarded: this.#shares(), random: randomBytes });
  }

  /** Returns the number of shares required, or 0 if the cluster has no key shares. */
  #required(): number {
    const { configuration } = this.#parts.keeper;
    return (configuration && sharesOf(configuration)?.threshold) ?? 0;
  }

  #shares(): WrappedRootKey {
    const { configuration } = this.#parts.keeper;
    const shares = configuration === undefined ? undefined : sharesOf(configuration);
    if (shares === undefined)
      throw new LockstepError(
        'failed-precondition',
        `the cluster has no key shares to authorize this: create them with lockstep seal add ${shamirKind}`,
      );
    return shares;
  }
}

function requireNonce(given: string, of: { readonly nonce: string; readonly what: string }): void {
  if (given !== of.nonce)
    throw new LockstepError(
      'invalid-input',
      `incorrect nonce supplied; nonce for this ${of.what} operation is "${of.nonce}"`,
    );
}

function noRekey(required: number): JsonObject {
  const none = { nonce: '', started: false, t: 0, n: 0, progress: 0, required };
  return { ...none, pgp_fingerprints: null, backup: false, verification_required: false };
}
