import type { JSX } from 'preact';
import { buildLink, type HashRoute } from '../../router.ts';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { EnableMountPage, MountList } from './mount-list.tsx';
import { MountPage } from './mount.tsx';

/** Renders `#/engines`, `#/engines?enable=yes` and `#/engines/MOUNT/…`. */
export function EnginesPage({ parts: [mount = '', ...rest], query }: HashRoute): JSX.Element {
  if (mount !== '') return <MountPage key={mount} path={mount} parts={rest} />;
  if (query.has('enable')) return <EnableMountPage mountClass="secret" />;
  return (
    <>
      <header class="title">
        <h1>Engines</h1>
        <IfAllowed path="sys/mounts/">
          <a class="button" href={buildLink('engines', [], { enable: 'yes' })}>
            Enable an engine
          </a>
        </IfAllowed>
      </header>
      <MountList mountClass="secret" />
      <IfAllowed path="sys/mounts/">
        <p class="muted">
          Guided setup: <a href={buildLink('setup', ['ca'])}>a certificate authority</a> or{' '}
          <a href={buildLink('setup', ['database'])}>a database</a>.
        </p>
      </IfAllowed>
    </>
  );
}

/** Renders `#/identity/…`: entities, groups and their aliases. */
export function IdentityPage({ parts }: HashRoute): JSX.Element {
  return <MountPage path="identity" parts={parts} />;
}
