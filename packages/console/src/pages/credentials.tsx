import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Answer } from '../api/ask.ts';
import { textOf } from '../api/fields.ts';
import { listAt, mountsOfType } from '../api/pki.ts';
import { type Session, useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { Hidden } from '../components/hidden.tsx';
import { Empty, Reading, Refused, Trouble } from '../components/notices.tsx';
import { Lifeline } from '../components/time.tsx';
import type { Place } from '../place.ts';
import { Leases } from './leases.tsx';

interface Role {
  readonly mount: string;
  readonly name: string;
  readonly isStatic: boolean;
}

async function databaseRoles(session: Session, signal: AbortSignal): Promise<readonly Role[]> {
  const mounts = await mountsOfType(session, 'database', signal);
  const found = mounts.map(async (mount) => {
    const [dynamic, fixed] = await Promise.all([
      listAt(session, `${mount}/roles`, signal).catch(() => []),
      listAt(session, `${mount}/static-roles`, signal).catch(() => []),
    ]);
    return [
      ...dynamic.map((name) => ({ mount, name, isStatic: false })),
      ...fixed.map((name) => ({ mount, name, isStatic: true })),
    ];
  });
  return (await Promise.all(found)).flat();
}

/** Page for database credentials and leases. */
export function Credentials({ query }: Place): JSX.Element {
  const session = useSession();
  const [roles] = useRead('database roles', (signal) => databaseRoles(session, signal));
  const [turn, setTurn] = useState(0);
  return (
    <>
      <h1>Credentials</h1>
      {roles.kind === 'refused' ? <Refused error={roles.error} where="the databases" /> : null}
      {roles.kind === 'reading' ? <Reading what="roles" /> : null}
      {roles.kind === 'read' && roles.value.length === 0 ? (
        <Empty title="No accessible database roles">
          <p>
            A role issues database credentials that expire automatically. See docs/engines/database.md to create one.
          </p>
        </Empty>
      ) : null}
      {roles.kind === 'read' ? (
        <ul class="rows">
          {roles.value.map((role) => (
            <RoleRow key={`${role.mount}/${role.name}`} role={role} onGot={() => setTurn(turn + 1)} />
          ))}
        </ul>
      ) : null}
      <Leases turn={turn} prefix={query.get('below') ?? ''} />
    </>
  );
}

function RoleRow({
  role: { mount, name, isStatic },
  onGot,
}: {
  readonly role: Role;
  readonly onGot: () => void;
}): JSX.Element {
  const session = useSession();
  const [given, setGiven] = useState<{ readonly answer: Answer; readonly atMs: number }>();
  const [trouble, setTrouble] = useState('');
  const get = async (): Promise<void> => {
    setTrouble('');
    try {
      const answer = await session.ask(`${mount}/${isStatic ? 'static-creds' : 'creds'}/${encodeURIComponent(name)}`);
      setGiven({ answer, atMs: Date.now() });
      onGot();
    } catch (error) {
      setTrouble(error instanceof Error ? error.message : String(error));
    }
  };
  return (
    <li class="row">
      <span class="name">
        {mount}/{name}
      </span>
      <span class="about">
        {isStatic ? 'static account with a rotated password' : 'temporary dynamic account'}
      </span>
      <button type="button" class="quiet" onClick={() => void get()}>
        Get credentials
      </button>
      <Trouble text={trouble} />
      {given === undefined ? null : <Given {...given} />}
    </li>
  );
}

function Given({
  answer: { data, leaseSeconds },
  atMs,
}: {
  readonly answer: Answer;
  readonly atMs: number;
}): JSX.Element {
  return (
    <dl class="fields given">
      <div>
        <dt>User</dt>
        <dd>
          <code class="value">{textOf(data['username'])}</code>
        </dd>
      </div>
      <div>
        <dt>Password</dt>
        <dd>
          <Hidden text={textOf(data['password'])} name="the password" />
        </dd>
      </div>
      {leaseSeconds > 0 ? (
        <div>
          <dt>TTL</dt>
          <dd>
            <Lifeline fromMs={atMs} untilMs={atMs + leaseSeconds * 1000} />
          </dd>
        </div>
      ) : null}
    </dl>
  );
}
