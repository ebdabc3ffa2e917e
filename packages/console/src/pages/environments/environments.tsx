import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ActionForm, TextField } from '../../components/forms.tsx';
import { Breadcrumbs, LinkList } from '../../components/navigation.tsx';
import { ErrorMessage } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Disclosure } from '../../forms/generated-form.tsx';
import { buildLink, type HashRoute, navigate } from '../../router.ts';
import { findEnvironments } from './find-environments.ts';
import { KeyGrid } from './key-grid.tsx';
import { listEnvironment } from './read-keys.ts';

const environmentsMax = 6;

/** Renders `#/environments`, and `#/environments/PATH/PATH…`, which compares the keys below the paths. */
export function EnvironmentsPage({ parts }: HashRoute): JSX.Element {
  const paths = [...new Set(parts)].filter((path) => path !== '');
  if (paths.length >= 2 && paths.length <= environmentsMax) return <Comparison key={paths.join()} paths={paths} />;
  return (
    <>
      <h1>Environments</h1>
      <p>See which keys an environment lacks. The comparison reads no value.</p>
      <ErrorMessage text={paths.length === 0 ? '' : `Enter 2 to ${environmentsMax} different paths.`} />
      <PathForm key={paths.join()} paths={paths} />
      <Suggestions />
    </>
  );
}

function PathForm({ paths }: { readonly paths: readonly string[] }): JSX.Element {
  return (
    <ActionForm
      submitLabel="Compare"
      onSubmit={async (field) =>
        navigate(
          buildLink(
            'environments',
            field('paths')
              .trim()
              .split(/\s*,\s*/),
          ),
        )
      }
    >
      <TextField
        name="paths"
        label="Paths"
        value={paths.join(', ')}
        hint="A mount, folder or secret for each environment, such as secret/shop/staging, secret/shop/production. A path may start with a child namespace."
        isMono
        required
      />
    </ActionForm>
  );
}

function Suggestions(): JSX.Element {
  const session = useSession();
  const [query] = useQuery('environments', (signal) => findEnvironments(session, signal));
  return (
    <section class="suggestions">
      <h2>Suggestions</h2>
      <QueryResult query={query} resource="the suggestions">
        {(groups) =>
          groups.length === 0 ? (
            <p class="muted">The first folders that you may list have no names such as staging and production.</p>
          ) : (
            <LinkList
              rows={groups.map((paths) => ({ name: paths.join(', '), href: buildLink('environments', paths) }))}
            />
          )
        }
      </QueryResult>
    </section>
  );
}

function Comparison({ paths }: { readonly paths: readonly string[] }): JSX.Element {
  const session = useSession();
  const [query] = useQuery('names', (signal) =>
    Promise.all(paths.map((path) => listEnvironment(session, path, signal))),
  );
  return (
    <>
      <Breadcrumbs links={[{ name: 'Environments', href: buildLink('environments') }]} current="Keys" />
      <h1>Keys by environment</h1>
      <div class="compared-paths">
        <Disclosure title={paths.join(', ')} render={() => <PathForm paths={paths} />} />
      </div>
      <QueryResult query={query} resource="the secrets">
        {(environments) => <KeyGrid environments={environments} />}
      </QueryResult>
    </>
  );
}
