/* Finds names that fall into one bucket of a folder's table, for prepared.py. It repeats TreeHash.cs.
 *
 * crowded_names COUNT FOLDER... prints a line of COUNT names for each child of the root. Folders have 8 letters.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LETTERS = 8, SHARED_BITS = 7 };

static const uint64_t K0 = 0x9C1A6E0F27D453B9, K1 = 0xD6E8FEB86659FD93, K2 = 0xA0763D651C9B42EF;
static const uint64_t ROOT = 0x5EED000000000004;

static uint64_t fold(uint64_t a, uint64_t b)
{
    unsigned __int128 product = (unsigned __int128)a * b;
    return (uint64_t)(product >> 64) ^ (uint64_t)product;
}

static uint64_t hash(const char *name, uint64_t parent)
{
    uint64_t word, h = parent ^ K0;
    memcpy(&word, name, LETTERS);
    h = fold(word ^ h, word ^ K1) ^ (h << 29 | h >> 35) ^ (word + word * K2);
    return fold(h ^ K1, LETTERS ^ K2) ^ h;
}

int main(int count, char **words)
{
    for (int folder = 2; folder < count; folder++) {
        uint64_t parent = hash(words[folder], ROOT);
        char name[] = "aaaaaaaa";
        for (long left = atol(words[1]); left > 0;) {
            for (int at = 0; ++name[at] > 'z'; at++) {
                name[at] = 'a';
            }
            if (hash(name, parent) >> (64 - SHARED_BITS) == 0) {
                printf("%s%c", name, --left > 0 ? ' ' : '\n');
            }
        }
    }
    return 0;
}
