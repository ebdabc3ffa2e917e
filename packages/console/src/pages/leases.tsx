import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { textOf } from '../api/fields.ts';
import { listAt } from '../api/pki.ts';
import { type Session, useSession } from '../api/session.ts';
import { refusalOf, useRead } from '../api/use-read.ts';
import { Empty, Reading, Refused, Trouble } from '../components/notices.tsx';
import { Lifeline } from '../components/time.tsx';
import { linkTo } from '../place.ts';

interface Lease {
  readonly id: string;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly isRenewable: boolean;
}

/** Maximum leases shown per folder, because each needs its own lookup request. */
const leasesAtOnce = 50;

interface Level {
  readonly folders: readonly string[];
  readonly leases: readonly Lease[];
  readonly more: number;
}

async function levelAt(session: Session, prefix: string, signal: AbortSignal): Promise<Level> {
  const path = `sys/leases/lookup/${prefix.split('/').map(encodeURIComponent).join('/')}`;
  const names = await listAt(session, path, signal);
  // Descend automatically if the folder contains only one subfolder.
  const [only] = names;
  if (only?.endsWith('/') === true && names.length === 1) return levelAt(session, `${prefix}${only}`, signal);
  const ids = names.filter((name) => !name.endsWith('/')).map((name) => `${prefix}${name}`);
  const leases = await Promise.all(ids.slice(0, leasesAtOnce).map((id) => leaseOf(session, id, signal)));
  return {
    folders: names.filter((name) => name.endsWith('/')).map((name) => `${prefix}${name}`),
    leases: leases.filter((lease) => lease !== undefined),
    more: Math.max(0, ids.length - leasesAtOnce),
  };
}

/** Returns the lease, or undefined if it no longer exists. */
async function leaseOf(session: Session, id: string, signal: AbortSignal): Promise<Lease | undefined> {
  try {
    const { data } = await session.ask('sys/leases/lookup', { method: 'POST', body: { lease_id: id }, signal });
    const fromMs = Date.parse(textOf(data['last_renewal'] ?? data['issue_time']));
    return { id, fromMs, untilMs: Date.parse(textOf(data['expire_time'])), isRenewable: data['renewable'] === true };
  } catch (error) {
    if (refusalOf(error).status === 400) return undefined;
    throw error;
  }
}

export function Leases({ prefix, turn }: { readonly prefix: string; readonly turn: number }): JSX.Element {
  const session = useSession();
  const [level, again] = useRead(`leases ${prefix} ${turn}`, (signal) => levelAt(session, prefix, signal));
  return (
    <section>
      <h2>Leases</h2>
      {prefix === '' ? null : (
        <p>
          <span class="mono">{prefix}</span> <a href={linkTo('credentials')}>Show all</a>
        </p>
      )}
      {level.kind === 'refused' ? <Refused error={level.error} where="leases" /> : null}
      {level.kind === 'reading' ? <Reading what="leases" /> : null}
      {level.kind === 'read' && level.value.folders.length + level.value.leases.length === 0 ? (
        <Empty title="No active leases" />
      ) : null}
      {level.kind === 'read' ? (
        <ul class="rows">
          {level.value.folders.map((folder) => (
            <li key={folder}>
              <a class="row" href={linkTo('credentials', [], { below: folder })}>
                <span class="name folder">{folder}</span>
              </a>
            </li>
          ))}
          {level.value.leases.map((lease) => (
            <LeaseRow key={lease.id} lease={lease} onChange={again} />
          ))}
        </ul>
      ) : null}
      {level.kind === 'read' && level.value.more > 0 ? (
        <p class="words">And {level.value.more.toLocaleString()} more.</p>
      ) : null}
    </section>
  );
}

function LeaseRow({
  lease: { id, fromMs, untilMs, isRenewable },
  onChange,
}: {
  readonly lease: Lease;
  readonly onChange: () => void;
}): JSX.Element {
  const session = useSession();
  const [trouble, setTrouble] = useState('');
  const change = async (how: 'renew' | 'revoke'): Promise<void> => {
    try {
      // Revoke synchronously, so that the refreshed list omits the lease.
      const body = { lease_id: id, ...(how === 'revoke' ? { sync: true } : {}) };
      await session.ask(`sys/leases/${how}`, { method: 'POST', body });
      onChange();
    } catch (error) {
      setTrouble(refusalOf(error).message);
    }
  };
  return (
    <li class="row">
      <span class="name">{id}</span>
      <Lifeline fromMs={fromMs} untilMs={untilMs} />
      <span class="buttons">
        {isRenewable ? (
          <button type="button" class="quiet" aria-label={`Renew ${id}`} onClick={() => void change('renew')}>
            Renew
          </button>
        ) : null}
        <button type="button" class="quiet" aria-label={`Revoke ${id}`} onClick={() => void change('revoke')}>
          Revoke
        </button>
      </span>
      <Trouble text={trouble} />
    </li>
  );
}
