import type { JSX } from 'preact';

export interface ClusterLogoMember {
  readonly name: string;
  readonly state: 'leader' | 'follower' | 'unreachable';
}

const width = 5;
const gap = 4;

/** Logo with one bar per cluster member. The leader's bar is raised, and unreachable members are hollow. */
export function ClusterLogo({ members }: { readonly members: readonly ClusterLogoMember[] }): JSX.Element {
  const shown: readonly ClusterLogoMember[] =
    members.length > 0 ? members : Array.from({ length: 3 }, () => ({ name: '', state: 'follower' }));
  const label = members.map(({ name, state }) => `${name}: ${state}`).join(', ');
  return (
    <svg
      class="cluster-mark"
      width={shown.length * (width + gap)}
      height="24"
      role="img"
      aria-label={label === '' ? 'Lockstep' : label}
    >
      {shown.map(({ name, state }, index) => (
        <rect
          key={`${index} ${name}`}
          class={state}
          x={index * (width + gap) + 1}
          y={state === 'leader' ? 2 : 6}
          width={width - 1}
          height="16"
          rx="1"
        />
      ))}
    </svg>
  );
}
