import { refusesLink, toBlock } from '@lockstep/auth/token/containment/blocks';
import type { Containment } from '@lockstep/auth/token/facts.generated';
import type { CredentialList } from '@lockstep/reports/containment-reports';
import { truncateText } from '@lockstep/contract/truncate-text';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { isWithin, type Scope } from '../../../request/scope.ts';
import { type Credential, findLoginPrincipal, isCa } from '../../../background/credential-scans.ts';
import { countNames, createHoldings, formatHolding, type Holdings } from '../inventory/holdings.ts';

/** Maximum credentials of each kind that a status lists. */
const credentialsListedMax = 20;
/** Maximum length of a listed credential's name. All listed names must fit in one fact. */
const listedNameLengthMax = 512;

/** Collects the credentials of one containment during a scan or a dry run. */
export class CredentialTally {
  readonly containment: Containment;
  readonly scope: Scope;
  readonly ending: Holdings = createHoldings();
  readonly spared: Holdings = createHoldings();
  /** The number of credentials to revoke that other clients may be using. */
  handedOverCount = 0;
  #ownCount = 0;
  #caCount = 0;
  readonly #principals: ReadonlySet<string>;

  constructor(containment: Containment, scope: Scope) {
    this.containment = containment;
    this.scope = scope;
    this.#principals = new Set(containment.principals);
  }

  /** Counts a credential if it derives from the contained principal. Returns true if it must be revoked. */
  add(runtime: StateReader, credential: Credential): boolean {
    const links = credential.links.filter(({ principal }) => this.#principals.has(principal));
    // The principal could log in with its own secret IDs after a release.
    // Those issued after the block are replacements.
    const isOwn =
      this.#principals.has(findLoginPrincipal(credential) ?? '') &&
      (credential.links.at(-1)?.timeMs ?? 0) <= this.containment.blockedMs;
    if (links.length === 0 && !isOwn) return false;
    const isEnding = isOwn || links.some((link) => refusesLink(toBlock(this.containment), link));
    const isHandedOver = !isOwn && links.every((link) => link.isHandedOver);
    const list = isEnding ? this.ending : this.spared;
    const count = ++list.counts[countNames[credential.kind]];
    // Several secret IDs of one role usually belong to several hosts.
    if (isEnding && (isHandedOver || (isOwn && ++this.#ownCount > 1))) this.handedOverCount++;
    // An SVID can log in to another tenant's namespace, whose names must stay hidden.
    if (!isWithin(credential.scope, this.scope.id)) return isEnding;
    if (count <= credentialsListedMax || (isCa(credential) && ++this.#caCount <= credentialsListedMax)) {
      const holding = formatHolding(runtime, this.scope, credential, isHandedOver);
      list.items.push({ ...holding, name: truncateText(holding.name, listedNameLengthMax) });
    }
    return isEnding;
  }
}

export function toCredentialList({ counts, items }: Holdings): CredentialList {
  return { total: Object.values(counts).reduce((sum, count) => sum + count), counts, items };
}
