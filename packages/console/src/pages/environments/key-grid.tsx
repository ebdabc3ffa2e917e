import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { type Session, useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { formatCount } from '../../components/count.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { labelEnvironments } from './find-environments.ts';
import { type Environment, listEnvironment, readEnvironmentKeys, type SecretKeys } from './read-keys.ts';
import { type MissingFields, useAddSecretDialog } from '../services/add-secret.tsx';
import { buildKvPolicyPath } from '../../api/kv.ts';
import { CheckTime } from '../../components/check-time.tsx';
import { reloadPage } from '../../router.ts';
import { CopyFieldButtons } from './copy-field.tsx';
import { type ComparedValue, CompareValuesButton } from './value-comparison.tsx';

/** Each secret costs one request in each environment. */
const secretsPerPage = 50;
const visibleKeysPerSecretMax = 200;

type State = SecretKeys['kind'];

const appearances: Record<State, { readonly label: string; readonly style: 'present' | 'absent' | 'unknown' }> = {
  present: { label: 'Present', style: 'present' },
  missing: { label: 'Missing', style: 'absent' },
  deleted: { label: 'Deleted', style: 'absent' },
  destroyed: { label: 'Destroyed', style: 'absent' },
  denied: { label: 'Denied', style: 'unknown' },
  failed: { label: 'Failed', style: 'unknown' },
  unsupported: { label: 'Not KV 2', style: 'unknown' },
};

/** `cells` and `states` have one entry for each environment. */
interface ComparedSecret {
  readonly name: string;
  readonly cells: readonly SecretKeys[];
  readonly rows: readonly { readonly key: string; readonly states: readonly State[] }[];
}

interface GridProps {
  readonly environments: readonly Environment[];
  readonly secrets: readonly ComparedSecret[];
}

interface GridPage extends GridProps {
  /** The index of the first of `secrets` among all of them. */
  readonly start: number;
  readonly total: number;
}

interface KeyGridProps {
  /** The mount, folder or secret of each environment. */
  readonly paths: readonly string[];
  readonly offersValues?: boolean;
}

/** Shows a row for each key and a column for each environment, for one page of secrets at a time. */
export function KeyGrid({ paths, offersValues = false }: KeyGridProps): JSX.Element {
  const session = useSession();
  const [offset, setOffset] = useState(0);
  const [query, refresh] = useQuery(JSON.stringify([paths, offset]), (signal) =>
    readPage(session, paths, offset, signal),
  );
  const [onAdd, addDialog] = useAddSecretDialog(refresh);
  // The buttons stay while another page is read, so that they keep the focus.
  const position = useRef({ start: 0, total: 0 });
  if (query.kind === 'loaded') position.current = query.value;
  const { start, total } = position.current;
  const end = Math.min(start + secretsPerPage, total);
  const isPaged = total > secretsPerPage;
  return (
    <>
      {isPaged ? (
        <p class="buttons">
          Secrets {start + 1} to {end} of {total.toLocaleString()}
          <button type="button" class="quiet" disabled={start === 0} onClick={() => setOffset(start - secretsPerPage)}>
            Previous
          </button>
          <button type="button" class="quiet" disabled={end === total} onClick={() => setOffset(end)}>
            Next
          </button>
        </p>
      ) : null}
      <QueryResult query={query} resource="the keys">
        {({ environments, secrets }) => (
          <>
            <Verdict environments={environments} secrets={secrets} isPaged={isPaged} />
            {secrets.length === 0 ? null : (
              <Table environments={environments} secrets={secrets} offersValues={offersValues} onAdd={onAdd} />
            )}
            <div class="buttons">
              <CheckTime query={query} />
              <button type="button" class="quiet" onClick={reloadPage}>
                Check again
              </button>
            </div>
          </>
        )}
      </QueryResult>
      {addDialog}
    </>
  );
}

/** Lists the secrets with each read of their keys, so that the time of the check holds for both. */
async function readPage(
  session: Session,
  paths: readonly string[],
  offset: number,
  signal: AbortSignal,
): Promise<GridPage> {
  const environments = await Promise.all(paths.map((path) => listEnvironment(session, path, signal)));
  const all = [...new Set(environments.flatMap(({ names }) => names))].sort();
  // Secrets may have been deleted since the previous page.
  const start = offset < all.length ? offset : 0;
  const names = all.slice(start, start + secretsPerPage);
  const columns = await Promise.all(environments.map((one) => readEnvironmentKeys(session, one, names, signal)));
  const secrets = names.map((name, at) =>
    compareSecret(
      name,
      columns.flatMap((column) => column[at] ?? []),
    ),
  );
  return { environments, secrets, start, total: all.length };
}

function compareSecret(name: string, cells: readonly SecretKeys[]): ComparedSecret {
  const keys = [...new Set(cells.flatMap((cell) => (cell.kind === 'present' ? [...cell.keys] : [])))].sort();
  const listStates = (key: string): readonly State[] =>
    cells.map((cell) => (cell.kind === 'present' && !cell.keys.has(key) ? 'missing' : cell.kind));
  return { name, cells, rows: keys.map((key) => ({ key, states: listStates(key) })) };
}

function Verdict({ environments, secrets, isPaged }: GridProps & { readonly isPaged: boolean }): JSX.Element {
  const rows = secrets.flatMap((secret) => secret.rows);
  const missing = rows.filter(({ states }) => states.some((state) => appearances[state].style === 'absent')).length;
  const labels = labelEnvironments(environments.map(({ path }) => path));
  const notes = environments.flatMap(({ gaps }, at) => {
    const reasons = secrets
      .flatMap(({ cells }) => cells[at] ?? [])
      .flatMap((cell) => ('reason' in cell ? cell.reason : []));
    return [...new Set([...gaps, ...reasons])].map((reason) => `${labels[at]}: ${reason}`);
  });
  const keys = `${formatCount(rows.length, 'key')}${isPaged ? ' on this page' : ''}`;
  const summarize = (): readonly [style: string, text: string] => {
    if (missing > 0) return ['no', `${missing} of ${keys} ${missing === 1 ? 'is' : 'are'} missing from an environment`];
    if (notes.length > 0) return ['unknown', 'The comparison is incomplete'];
    if (rows.length === 0) return ['unknown', 'No key was found'];
    return [isPaged ? 'unknown' : '', `Every environment has the ${keys}`];
  };
  const [style, text] = summarize();
  return (
    <div class={`verdict ${style}`} role="status">
      <strong>{text}</strong>
      {notes.map((note) => (
        <p key={note} class="muted path">
          {note}
        </p>
      ))}
    </div>
  );
}

type ReadableSecret = ComparedValue & { readonly keys: ReadonlySet<string> };

interface AddProps {
  readonly onAdd: (missing: MissingFields) => void;
}

function Table({
  environments,
  secrets,
  offersValues,
  onAdd,
}: GridProps & AddProps & { readonly offersValues: boolean }): JSX.Element {
  const { can } = useSession().permissions;
  const labels = labelEnvironments(environments.map(({ path }) => path));
  const listReadable = ({ cells }: ComparedSecret): readonly ReadableSecret[] =>
    cells.flatMap((cell, at) =>
      cell.kind === 'present' && can(buildKvPolicyPath(cell.mount, 'data', cell.path), 'read')
        ? { label: labels[at] ?? '', mount: cell.mount, path: cell.path, keys: cell.keys }
        : [],
    );
  const [isFiltered, setFiltered] = useState(false);
  const isVisible = (state: State): boolean => !isFiltered || state !== 'present';
  const visible = secrets
    .map((secret) => ({ ...secret, rows: secret.rows.filter(({ states }) => states.some(isVisible)) }))
    .filter(({ rows, cells }) => rows.length > 0 || cells.some(({ kind }) => isVisible(kind)));
  return (
    <>
      <label class="option">
        <input type="checkbox" onChange={(event) => setFiltered(event.currentTarget.checked)} />
        Hide the keys that every environment has
      </label>
      <div class="key-grid" role="region" aria-label="Keys" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th scope="col">Secret and key</th>
              {labels.map((label) => (
                <th scope="col">{label}</th>
              ))}
            </tr>
          </thead>
          {visible.map((secret) => (
            <SecretRows
              key={secret.name}
              {...secret}
              readable={listReadable(secret)}
              offersValues={offersValues}
              onAdd={onAdd}
            />
          ))}
        </table>
      </div>
    </>
  );
}

function SecretRows({
  name,
  cells,
  rows,
  readable,
  offersValues,
  onAdd,
}: ComparedSecret &
  AddProps & { readonly readable: readonly ReadableSecret[]; readonly offersValues: boolean }): JSX.Element {
  const add = (target: NonNullable<SecretKeys['target']>, key: string): void => {
    const sources = readable.filter(({ keys }) => keys.has(key));
    onAdd({
      ...target,
      fields: [key],
      draftKey: `add ${key} to ${target.mount.path}/${target.path}`,
      allowsEmpty: true,
      renderSources: (input, fill) => (
        <CopyFieldButtons field={key} rows={input} sources={sources} target={target} onCopy={fill} />
      ),
    });
  };
  return (
    <tbody>
      <tr>
        <th scope="rowgroup">
          {name || '(this secret)'}
          {offersValues && readable.length > 1 ? (
            <CompareValuesButton name={name || 'this secret'} sides={readable} />
          ) : null}
        </th>
        {cells.map((cell) => {
          const text = cell.kind === 'present' ? formatCount(cell.keys.size, 'key') : appearances[cell.kind].label;
          return <td>{cell.href === undefined ? text : <a href={cell.href}>{text}</a>}</td>;
        })}
      </tr>
      {rows.slice(0, visibleKeysPerSecretMax).map(({ key, states }) => (
        <tr key={key}>
          <th scope="row">{key}</th>
          {states.map((state, at) => {
            const target = state === 'missing' ? cells[at]?.target : undefined;
            const { style, label } = appearances[state];
            return (
              <td class={style}>
                {state === 'present' ? <span role="img" aria-label={label} /> : <span>{label}</span>}
                {target === undefined ? null : (
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`Add ${key} to ${target.mount.path}/${target.path}`}
                    onClick={() => add(target, key)}
                  >
                    Add
                  </button>
                )}
              </td>
            );
          })}
        </tr>
      ))}
      {rows.length > visibleKeysPerSecretMax ? (
        <tr>
          <td colSpan={cells.length + 1}>And {formatCount(rows.length - visibleKeysPerSecretMax, 'more key')}.</td>
        </tr>
      ) : null}
    </tbody>
  );
}
