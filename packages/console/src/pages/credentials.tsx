import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type ApiResponse, encodePath } from '../api/request.ts';
import { asString } from '../api/fields.ts';
import { isNamePattern } from '../api/permissions.ts';
import { listDatabaseRoles, type Role } from '../api/roles.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { ExpiryBar, formatLocalTime } from '../components/time.tsx';
import { capitalize } from '../forms/schema.ts';
import { buildLink, keepPageOpen, type HashRoute } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { LeaseList } from './leases.tsx';
import { ActionButton } from '../components/action.tsx';
import { OnlyCopyDialog } from '../components/only-copy-dialog.tsx';

/** Page for database credentials and leases. */
export function CredentialsPage({ query }: HashRoute): JSX.Element {
  const session = useSession();
  const [roles] = useQuery('database roles', (signal) => listDatabaseRoles(session, signal));
  const [refreshCount, setRefreshCount] = useState(0);
  return (
    <>
      <h1>Credentials</h1>
      {roles.kind === 'failed' ? <ApiErrorNotice error={roles.error} resource="the databases" /> : null}
      {roles.kind === 'loading' ? <LoadingIndicator resource="roles" /> : null}
      {roles.kind === 'loaded' && roles.value.length === 0 ? (
        <EmptyState title="No accessible database roles">
          <p>A role issues database credentials that expire automatically.</p>
          <IfAllowed path="sys/mounts/">
            <a href={buildLink('setup', ['database'])}>Set up a database</a>
          </IfAllowed>
        </EmptyState>
      ) : null}
      {roles.kind === 'loaded' ? (
        <ul class="rows">
          {roles.value.map((role) => (
            <RoleRow
              key={`${role.mount}/${role.action}/${role.name}`}
              role={role}
              onIssued={() => setRefreshCount((count) => count + 1)}
            />
          ))}
        </ul>
      ) : null}
      <LeaseList refreshCount={refreshCount} prefix={query.get('below') ?? ''} />
    </>
  );
}

interface Issued {
  readonly role: string;
  readonly answer: ApiResponse;
  readonly atMs: number;
}

function RoleRow({
  role: { mount, name, action, isConfirmed },
  onIssued,
}: {
  readonly role: Role;
  readonly onIssued: () => void;
}): JSX.Element {
  const session = useSession();
  const [issued, setIssued] = useState<Issued>();
  const [typedName, setTypedName] = useState('');
  const role = isNamePattern(name) ? typedName : name;
  const get = async (): Promise<void> => {
    setIssued(undefined);
    const path = encodePath(`${mount}/${action}/${role}`);
    const sent = session.request(path, action === 'static-creds' ? {} : { precondition: { exempt: 'issuance' } });
    const answer = await keepPageOpen(sent);
    setIssued({ role, answer, atMs: Date.now() });
    onIssued();
  };
  return (
    <li class="row">
      <span class="name">
        {mount}/{name}
      </span>
      <span class="about">
        {action === 'static-creds' ? 'static account with a rotated password' : 'temporary dynamic account'}
        {isConfirmed ? '' : '; named by your policies, and may not exist'}
      </span>
      {isNamePattern(name) ? (
        <input
          class="mono"
          aria-label="Role name"
          placeholder="Role name"
          onInput={(event) => setTypedName(event.currentTarget.value.trim())}
        />
      ) : null}
      <ActionButton key={role} isReady={!isNamePattern(name) || typedName !== ''} onAction={get}>
        Get credentials
      </ActionButton>
      {action === 'static-creds' && issued?.role === role ? <IssuedCredentials {...issued} /> : null}
      {action === 'static-creds' || issued === undefined ? null : (
        <NewAccountDialog issued={issued} onClose={() => setIssued(undefined)} />
      )}
    </li>
  );
}

function NewAccountDialog({ issued, onClose }: { readonly issued: Issued; readonly onClose: () => void }): JSX.Element {
  const { data } = issued.answer;
  return (
    <OnlyCopyDialog
      title={`New account of ${issued.role}`}
      fileName={`${asString(data['username'])}.json`}
      text={`${JSON.stringify(data, undefined, 2)}\n`}
      onClose={onClose}
    >
      <p>
        These credentials cannot be shown again. Copy or download them before you close this dialog. The account ends
        with your token.
      </p>
      <IssuedCredentials {...issued} />
    </OnlyCopyDialog>
  );
}

/** The names of the fields that a response may have, depending on the role's `credential_type`. */
const credentialFields = {
  password: 'password',
  rsa_private_key: 'private key',
  client_certificate: 'client certificate',
  private_key: 'private key',
};

function IssuedCredentials({ answer: { data, leaseSeconds }, atMs }: Issued): JSX.Element {
  return (
    <dl class="fields given">
      <div>
        <dt>User</dt>
        <dd>
          <code class="value">{asString(data['username'])}</code>
        </dd>
      </div>
      {Object.entries(credentialFields)
        .filter(([field]) => asString(data[field]) !== '')
        .map(([field, name]) => (
          <div key={field}>
            <dt>{capitalize(name)}</dt>
            <dd>
              <MaskedValue text={asString(data[field])} name={`the ${name}`} />
            </dd>
          </div>
        ))}
      {leaseSeconds > 0 ? (
        <div>
          <dt>TTL</dt>
          <dd>
            <ExpiryBar fromMs={atMs} untilMs={atMs + leaseSeconds * 1000} />
          </dd>
        </div>
      ) : (
        <div>
          <dt>Read at</dt>
          <dd>{formatLocalTime(atMs, 'medium')}</dd>
        </div>
      )}
    </dl>
  );
}
