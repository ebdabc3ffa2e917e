import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ActionForm, TextField } from '../../components/forms.tsx';
import { Tabs } from '../../components/navigation.tsx';
import { ApiErrorNotice, EmptyState, ErrorMessage, LoadingIndicator } from '../../components/notices.tsx';
import { Disclosure } from '../../forms/generated-form.tsx';
import { buildLink, type HashRoute, navigate } from '../../router.ts';
import { environmentsMax, findEnvironments, isComparable, labelGroup } from './find-environments.ts';
import { KeyGrid } from './key-grid.tsx';

/**
 * Renders `#/environments/PATH/PATH…`, which compares the keys below the paths.
 * Without paths, it finds the environments.
 */
export function EnvironmentsPage({ parts, query }: HashRoute): JSX.Element {
  const paths = [...new Set(parts)].filter((path) => path !== '');
  return (
    <>
      <h1>Environments</h1>
      {paths.length === 0 ? (
        <FoundEnvironments selected={query.get('group')} />
      ) : (
        <Comparison key={paths.join()} paths={paths} />
      )}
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

/** Compares one group of sibling environments, and links to the others. `selected` is a group's first path. */
function FoundEnvironments({ selected }: { readonly selected: string | null }): JSX.Element {
  const session = useSession();
  const [query] = useQuery('environments', (signal) => findEnvironments(session, signal));
  if (query.kind === 'loading') return <LoadingIndicator resource="the environments" />;
  const { groups, isTruncated, hasUnlisted, omissions } =
    query.kind === 'loaded' ? query.value : { groups: [], isTruncated: false, hasUnlisted: false, omissions: [] };
  const paths = groups.find(([first]) => first === selected) ?? groups[0] ?? [];
  const link = ([group = '']: readonly string[]): string => buildLink('environments', [], { group });
  return (
    <>
      {query.kind === 'failed' ? <ApiErrorNotice error={query.error} resource="the environments" /> : null}
      {groups.length > 1 ? (
        <Tabs
          label="Groups of environments"
          links={groups.map((group) => ({ name: labelGroup(group), href: link(group) }))}
          current={link(paths)}
        />
      ) : null}
      {groups.length > 0 || query.kind === 'failed' ? null : (
        <EmptyState title="No environments found">
          <p>
            Environments are sibling folders or secrets, such as <code>secret/shop/staging</code> and{' '}
            <code>secret/shop/production</code>. This page shows which keys each one lacks.
          </p>
        </EmptyState>
      )}
      {isTruncated ? (
        <p class="muted">Only the first folders were searched, so there may be other environments.</p>
      ) : null}
      {hasUnlisted ? <p class="muted">You may not list every folder, so there may be other environments.</p> : null}
      {omissions.map((omission) => (
        <p key={omission} class="muted">
          {omission}
        </p>
      ))}
      <Comparison key={paths.join()} paths={paths} />
    </>
  );
}

function Comparison({ paths }: { readonly paths: readonly string[] }): JSX.Element {
  return (
    <>
      <div class="compared-paths">
        <Disclosure title={paths.join(', ') || 'Enter paths'} render={() => <PathForm paths={paths} />} />
      </div>
      {isComparable(paths) ? (
        <KeyGrid paths={paths} />
      ) : (
        <ErrorMessage text={paths.length === 0 ? '' : `Enter 2 to ${environmentsMax} different paths.`} />
      )}
    </>
  );
}
