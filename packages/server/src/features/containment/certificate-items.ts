// Lists the revoked certificates that peers may still accept. See "Certificates" in docs/design/containment.md.
import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { getRoutingState } from '../../request/scope.ts';
import { findMountedEngine } from '../../request/resolve-mount.ts';
import type { EngineRunner } from '../../request/runtime-interfaces.ts';
import { type Credential, createScanCall } from '../inventory/credentials.ts';
import type { ItemDraft } from './items.ts';
import { itemsPerContainmentMax, samplesPerCrlMax } from './limits.ts';
import { rootNamespace } from '@lockstep/contract/ids';

/** A revoked certificate. If a CRL lists it, the CRL also lists those that were revoked earlier. */
interface Sample {
  readonly id: string;
  readonly ordinal: number;
  readonly expiresMs: number;
}

/** Collects an item for each CA of one containment, and one for each CRL that must list its certificates. */
export class CertificateItems {
  readonly #single: ItemDraft[] = [];
  readonly #crls = new Map<string, Omit<ItemDraft, 'kind'> & { readonly samples: readonly Sample[] }>();
  #hasUnrevoked = false;

  add(credential: Credential): void {
    if (credential.kind !== 'certificate' || this.#single.length + this.#crls.size > itemsPerContainmentMax) return;
    const { id, path, expiresMs, isCa, isImported, revocation } = credential.stored;
    const common = { scope: credential.scope, mount: credential.mount.view.id, isCertain: true };
    if (isCa === true) this.#single.push({ ...common, kind: 'ca-certificate', path, validUntilMs: expiresMs });
    // A login finds the link of an imported certificate only in its own namespace and the ancestors.
    if (isImported === true && credential.scope.id !== rootNamespace)
      this.#single.push({ ...common, kind: 'imported-certificate', path, validUntilMs: expiresMs });
    this.#hasUnrevoked ||= revocation === undefined;
    if (revocation === undefined) return;
    const crl = { ...common, path: revocation.getCrlPath() };
    const key = `${crl.mount}/${crl.path}`;
    const samples = addSample(this.#crls.get(key)?.samples ?? [], { id, ordinal: revocation.ordinal, expiresMs });
    this.#crls.set(key, { ...crl, samples });
  }

  /** Omits the CRLs while a certificate is unrevoked, because another scan then follows. */
  list(): readonly ItemDraft[] {
    const crls = [...this.#crls.values()].map(({ samples, ...crl }) => ({
      ...crl,
      kind: 'revoked-certificate',
      name: samples.map(({ id, expiresMs }) => `${id}@${expiresMs}`).join(),
      validUntilMs: samples.at(-1)?.expiresMs ?? 0,
    }));
    return this.#hasUnrevoked ? this.#single : [...this.#single, ...crls];
  }
}

/** Keeps each certificate that outlives all that were revoked after it, last revocation first. */
function addSample(samples: readonly Sample[], added: Sample): readonly Sample[] {
  const kept: Sample[] = [];
  for (const one of [...samples, added].sort((a, b) => b.ordinal - a.ordinal)) {
    const last = kept.at(-1);
    if (last === undefined || (one.expiresMs > last.expiresMs && kept.length < samplesPerCrlMax)) kept.push(one);
    // At the limit, the item can open again when `last` leaves the CRL, but it cannot close early.
    else kept[kept.length - 1] = { ...last, expiresMs: Math.max(last.expiresMs, one.expiresMs) };
  }
  return kept;
}

/** Reports whether the served CRL lists all unexpired certificates of a `revoked-certificate` item. */
export async function isPublished(runtime: EngineRunner, call: Call, item: ContainmentItem): Promise<boolean> {
  const { view, engine } = findMountedEngine(getRoutingState(runtime, getSiblingMounts(item.mount)), item.mount) ?? {};
  const isOnCrl = engine?.credentials?.isOnCrl;
  if (view === undefined || isOnCrl === undefined) return false;
  const internal = createScanCall(runtime, call, view);
  const { stableMs } = call.cluster.time();
  for (const [id = '', expiresMs] of item.name.split(',').map((sample) => sample.split('@')))
    if (stableMs < Number(expiresMs) && !(await isOnCrl(internal, id))) return false;
  return true;
}
