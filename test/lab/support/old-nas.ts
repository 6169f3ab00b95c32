// The files of an old NAS, with foreign owners and awkward names.

/** What each file is called at the source, and what an SMB client sees in a share that only SMB writes. */
export const awkwardNames: readonly (readonly [source: string, share: string])[] = [
  ["Grüße aus Köln 100%.txt", "Grüße aus Köln 100%.txt"],
  ["report.txt", "report (2).txt"],
  ["Report.txt", "Report.txt"],
  ["[old] #1 ／ ‛a‛ ␊.txt", "[old] #1 ／ ‛a‛ ␊.txt"],
  ["-rf & co; $HOME", "-rf & co; $HOME"],
  ["private/diary.txt", "private/diary.txt"],
  ["private/deep/er/empty", "private/deep/er/empty"],
  [".snap/notes", ".snap_/notes"],
];

/** An SMB server shows these under scrambled names, so they matter only for other sources. */
export const namesThatSmbLacks: readonly (readonly [source: string, share: string])[] = [
  ["Film: Part 2?.mkv", "Film\uf022 Part 2\uf025.mkv"],
  ["Aux.tar.gz", "Aux_.tar.gz"],
  ["etc./line\nbreak ", "etc\uf029/line\uf00abreak\uf028"],
];

export const oldTime = "2009-02-13 23:31:30 UTC";

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** A script that creates these files in the current directory. Each file contains its own name, except `empty`. */
export function oldFilesScript(names: readonly (readonly [string, string])[]): string {
  const files = names.map(([name]) => {
    const path = quoted(`./${name}`);
    return `mkdir -p "$(dirname ${path})"; printf %s ${name.endsWith("empty") ? "''" : quoted(name)} >${path}`;
  });
  return `${files.join("\n")}
    head -c 9000001 /dev/urandom >video.bin
    dd if=/dev/urandom of=sparse.img bs=16K seek=832 count=1 status=none; truncate -s 30M sparse.img
    mkdir -p @eaDir/video.bin '#recycle' 'empty folder'; echo x >@eaDir/video.bin/thumbnail; echo x >'#recycle/deleted'
    find . -exec touch -h -d '${oldTime}' {} +
    chown -R 1000:100 .; chmod -R go= private`;
}
