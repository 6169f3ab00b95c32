import { type IconNode, Monitor, Moon, Sun } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "./kit/icon.tsx";
import { type Destination, destinations, groups } from "./navigation.ts";
import { linkTo } from "./router.ts";
import { chooseTheme, chosenTheme, type Theme } from "./theme.ts";

interface NavigationProps {
  readonly shown: Destination;
  readonly onChoose: () => void;
}

export function Navigation({ shown, onChoose }: NavigationProps): VNode {
  return (
    <nav aria-label="Views">
      {[undefined, ...groups].map((group) => {
        const entries = destinations.filter((one) => one.group === group);
        return (
          entries.length > 0 && (
            <div key={group}>
              {group && <small>{group}</small>}
              {entries.map((one) => (
                <a
                  key={one.path}
                  href={linkTo(one.path)}
                  aria-current={one === shown ? "page" : undefined}
                  onClick={onChoose}
                >
                  <Icon of={one.icon} />
                  {one.title}
                </a>
              ))}
            </div>
          )
        );
      })}
    </nav>
  );
}

const themes: readonly (readonly [Theme, string, IconNode])[] = [
  ["system", "System theme", Monitor],
  ["light", "Light theme", Sun],
  ["dark", "Dark theme", Moon],
];

export function ThemeSwitch(): VNode {
  const [chosen, setChosen] = useState(chosenTheme);
  const choose = (theme: Theme): void => {
    chooseTheme(theme);
    setChosen(theme);
  };
  return (
    <div class="themes">
      {themes.map(([theme, label, icon]) => (
        <button
          key={theme}
          type="button"
          class="plain"
          title={label}
          aria-label={label}
          aria-pressed={theme === chosen}
          onClick={() => choose(theme)}
        >
          <Icon of={icon} />
        </button>
      ))}
    </div>
  );
}
