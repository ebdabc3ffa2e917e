import type { ServiceDefinition } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { TextField } from '../../components/forms.tsx';

/** An entry of a definition's `env`, or of its `env_from` if the variable is empty. */
export interface SourceRow {
  readonly path: string;
  readonly variable: string;
}

export const emptyRow: SourceRow = { path: '', variable: '' };

interface SourceRowsProps {
  readonly rows: readonly SourceRow[];
  readonly onChange: (rows: readonly SourceRow[]) => void;
}

/** The inputs for the secrets that a service receives as variables. */
export function SourceRows({ rows, onChange }: SourceRowsProps): JSX.Element {
  return (
    <>
      <h2>Secrets</h2>
      <small>
        A field, such as <code>secret/shop/stripe#key</code>, becomes one variable. A whole secret or database role
        gives one for each field, with the variable as an optional prefix. An empty row is left out.
      </small>
      <div class="side-by-side">
        {rows.flatMap((row, at) =>
          (['path', 'variable'] as const).map((part) => (
            <TextField
              key={`${part}${at}`}
              name={`${part}${at}`}
              label={`${part === 'path' ? 'Path' : 'Variable'} ${at + 1}`}
              value={row[part]}
              isMono
              onInput={(text) => onChange(rows.with(at, { ...row, [part]: text.trim() }))}
            />
          )),
        )}
      </div>
      <button type="button" class="quiet" onClick={() => onChange([...rows, emptyRow])}>
        Add a path
      </button>
    </>
  );
}

/** The server validates the sources. `problem` names only input that a definition cannot express. */
export function buildSources(rows: readonly SourceRow[]): {
  readonly sources: Pick<ServiceDefinition, 'env' | 'env_from'>;
  readonly problem: string | undefined;
} {
  const whole = rows.flatMap(({ variable, path }) => (variable === '' && path !== '' ? path : []));
  const named = rows.filter(({ variable }) => variable !== '');
  const repeated = named.map(({ variable }) => variable).find((variable, at, all) => all.indexOf(variable) < at);
  return {
    sources: {
      ...(whole.length === 0 ? {} : { env_from: whole }),
      ...(named.length === 0 ? {} : { env: Object.fromEntries(named.map(({ variable, path }) => [variable, path])) }),
    },
    problem: repeated === undefined ? undefined : `The variable ${repeated} appears twice. Rename one.`,
  };
}
