import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asObjectArray, asString, asStringArray, type JsonObject } from '../../api/fields.ts';
import { encodePath } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { SelectField } from '../../components/forms.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import type { Draft } from '../../forms/draft.ts';
import { capitalize } from '../../forms/schema.ts';
import { usePageState } from '../../forms/use-draft.ts';
import { buildLink } from '../../router.ts';
import { advance, Guide, initialProgress, MountStep, type Progress, ResourceStep } from './steps.tsx';

interface DatabasePreset {
  readonly label: string;
  readonly connection: Draft;
  readonly statements: readonly string[];
}

const postgresql: DatabasePreset = {
  label: 'PostgreSQL',
  connection: {
    plugin_name: 'postgresql-database-plugin',
    connection_url: 'postgresql://{{username}}:{{password}}@HOST:5432/DATABASE?sslmode=verify-full',
  },
  statements: [
    `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
    'GRANT SELECT ON ALL TABLES IN SCHEMA public TO "{{name}}"',
  ],
};
const presets: readonly DatabasePreset[] = [
  postgresql,
  {
    label: 'MySQL or MariaDB',
    connection: {
      plugin_name: 'mysql-database-plugin',
      connection_url: '{{username}}:{{password}}@tcp(HOST:3306)/?tls=true',
    },
    statements: [
      `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'`,
      `GRANT SELECT ON DATABASE.* TO '{{name}}'@'%'`,
    ],
  },
  {
    label: 'Redis or Valkey',
    connection: { plugin_name: 'redis-database-plugin', host: '', port: '6379', tls: 'true' },
    statements: ['["~*", "+@read"]'],
  },
];

interface DatabaseProgress extends Progress {
  readonly preset: DatabasePreset;
  /** The names of the resources that the guide has created, which it edits if the user goes back. */
  readonly connection: string;
  readonly role: string;
  /** The first role that the connection allows by name. */
  readonly allowedRole: string;
}

const start: DatabaseProgress = { ...initialProgress, preset: postgresql, connection: '', role: '', allowedRole: '' };

/** Guides the user to a connection and a role, and tests them against the database. */
export function DatabaseGuide({ path }: { readonly path: string }): JSX.Element {
  const [progress, setProgress] = usePageState(start);
  const { step, mount, preset, connection, role, allowedRole } = progress;
  return (
    <Guide title="Set up a database" steps={['Mount', 'Connection', 'Role', 'Test']} progress={progress}>
      {step === 0 ? (
        <MountStep settings={{ type: 'database' }} path={path} onDone={(done) => setProgress({ ...start, ...done })} />
      ) : null}
      {step === 1 && connection === '' ? (
        <PresetPicker preset={preset} onChange={(chosen) => setProgress({ ...progress, preset: chosen })} />
      ) : null}
      {step === 1 ? (
        <ResourceStep
          mount={mount}
          path="config"
          name={connection}
          isNew={connection === ''}
          presets={{ ...preset.connection, allowed_roles: 'app' }}
          onSaved={({ name, changes, entry }) => {
            const allowed = asStringArray(changes['allowed_roles']).find((item) => !item.includes('*')) ?? '';
            setProgress(advance({ ...progress, connection: name, allowedRole: allowed }, entry));
          }}
        />
      ) : null}
      {step === 2 ? (
        <ResourceStep
          mount={mount}
          path="roles"
          name={role || allowedRole}
          isNew={role === ''}
          presets={{ db_name: connection, creation_statements: preset.statements, default_ttl: '1h', max_ttl: '24h' }}
          onSaved={({ name, entry }) => setProgress(advance({ ...progress, role: name }, entry))}
        />
      ) : null}
      {step === 3 ? (
        <TestStep path={`${mount}/try/${connection}/${role}`} onBack={(to) => setProgress({ ...progress, step: to })} />
      ) : null}
    </Guide>
  );
}

function PresetPicker(props: {
  readonly preset: DatabasePreset;
  readonly onChange: (preset: DatabasePreset) => void;
}): JSX.Element {
  return (
    <div class="generated">
      <SelectField
        name="preset"
        label="Database"
        value={props.preset.label}
        choices={presets.map(({ label }) => ({ value: label, label }))}
        onChange={(value) => props.onChange(presets.find(({ label }) => label === value) ?? postgresql)}
      />
    </div>
  );
}

/** Runs the equivalent of `lockstep database try`, which creates an account, logs in, renews it and drops it. */
function TestStep({ path, onBack }: { readonly path: string; readonly onBack: (step: number) => void }): JSX.Element {
  const { request } = useSession();
  const [attempt, setAttempt] = useState(0);
  const [report] = useQuery(
    `${path} ${attempt}`,
    async () =>
      (await request(encodePath(path), { method: 'POST', precondition: { exempt: 'issuance' }, body: {} })).data,
  );
  return (
    <>
      <QueryResult query={report} resource="the test result">
        {(data) => <TestReport data={data} />}
      </QueryResult>
      <p class="buttons">
        {report.kind === 'loaded' && report.value['success'] === true ? (
          <a class="button" href={buildLink('credentials')}>
            Get credentials
          </a>
        ) : null}
        <button
          type="button"
          class="quiet"
          data-action
          disabled={report.kind === 'loading'}
          onClick={() => setAttempt(attempt + 1)}
        >
          Test again
        </button>
        <button type="button" class="quiet" onClick={() => onBack(2)}>
          Edit the role
        </button>
        <button type="button" class="quiet" onClick={() => onBack(1)}>
          Edit the connection
        </button>
      </p>
    </>
  );
}

function TestReport({ data }: { readonly data: JsonObject }): JSX.Element {
  const isSuccess = data['success'] === true;
  return (
    <>
      <p class={isSuccess ? 'verdict' : 'verdict no'} role="status">
        {isSuccess
          ? 'Dynamic credentials work with this database.'
          : 'Dynamic credentials do not work yet. The cluster removes any test account.'}
      </p>
      <ul class="rows checks">
        {asObjectArray(data['steps']).map(({ step, error, statements }) => (
          <li key={asString(step)} class={error === '' ? 'ok' : 'failed'}>
            <span class="state">{error === '' ? 'OK' : 'Failed'}</span>
            <div>
              <Statements step={asString(step)} statements={asStringArray(statements)} isOpen={error !== ''} />
              {error === '' ? null : <p class="error">{asString(error)}</p>}
            </div>
          </li>
        ))}
      </ul>
    </>
  );
}

function Statements(props: {
  readonly step: string;
  readonly statements: readonly string[];
  readonly isOpen: boolean;
}): JSX.Element {
  const lines = props.statements.flatMap((text) => text.split('\n')).filter((line) => !/^\s*;?\s*$/.test(line));
  if (lines.length === 0) return <p>{capitalize(props.step)}</p>;
  return (
    <details open={props.isOpen}>
      <summary>{capitalize(props.step)}</summary>
      <pre>{lines.join('\n')}</pre>
    </details>
  );
}
