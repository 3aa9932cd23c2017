/* The SHA-256 digests of upstream release files. Copy a new row from the project's own release, or from the
 * source of these rows: github.com/kubernetes-sigs/kubespray (Apache-2.0),
 * roles/kubespray_defaults/vars/main/checksums.yml, at commit bd87c7f3f, and for 1.34 at 46dbdd3994b3. */
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/manifest.h"

static const struct {
        const char *component, *version, *amd64, *arm64;
} known[] = {
        { BUNDLE_CONTAINERD, "2.3.9", "f4bf30757586f83e8b8e5adb2cf1a2d4b0056108b3fa88308a324a52da1469b6",
          "57181c08cd11a694560635e597b112fdaa655af58c1238d9f47b9487a84269fb" },
        { BUNDLE_RUNC, "1.4.5", "22e59962a5735051866690cbc71ccfd529dbbd35d912078b4f3bc313435f1b41",
          "f5ff61e55b266cfeff005d3a12878a420a167151cc2303fa29ae1d52e0b3991e" },
        { BUNDLE_CNI, "1.9.1", "b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303",
          "56171987d3947707c3563db2f4001bccaf50fd63468611b9f3cbecb1375ee7ec" },
        { BUNDLE_KUBELET, "1.34.9", "d4ce6d8d7e2d762894b13bbed90dbb56fbe8fa01414a68cc2988e070d8676b94",
          "fd348a9bf8b796b6672fd864606af38e68e788dd62976a3a6b4d95333e406424" },
        { BUNDLE_KUBECTL, "1.34.9", "73bb6f5063caadae1e73a39de018d8ad21755984bea35358484db817859e7634",
          "63317b16a5264af47169b54dafd1878fed29031ebc8367960dd3b88484334e04" },
        { BUNDLE_KUBELET, "1.34.10", "59669fd1233989fda877aa8a785bd56d4c73e739afcd90596c62e0172af2738c",
          "8f9305c7c639056e9544af4d360119af03c43cec470b2fb28ddaca26525b2564" },
        { BUNDLE_KUBECTL, "1.34.10", "95bd70842bd11a524d24acd5b68726899e3488e153e45e2b4ae846545beda050",
          "52d3aeefea32fdfa3671ccd636be5da463ddfd0a2fc09d7bcbaedcff4c76cad5" },
        { BUNDLE_KUBELET, "1.34.11", "4777a226b2ba3c1d656254bcf3f7ad471bf210042f361094216e51ab4fa9b4b6",
          "f12879879481e9af46317c2c82a6dba7d59df78ed095e44e0399643df1c4c8ba" },
        { BUNDLE_KUBECTL, "1.34.11", "8efbb9435132a190920eb65a47a8c1ecf755ad85ab57a600c9bedbab460bb7a8",
          "5b045a4712674c88a56fd98eef4285689738b7fbe8735e1b9ee3509521af5cb4" },
        { BUNDLE_KUBELET, "1.35.6", "f320e9485cdb8fd190ab45efd3c3e29f6fcf4ad1a4c610a058d8f0b6bcd34a3a",
          "b45c8b2b8a46a92028fcd68571aa38c839b64e38e199da23e1f37dcbe9f3399b" },
        { BUNDLE_KUBECTL, "1.35.6", "5d11e2ba01ea68ffd053f56e27738e2b4330013ee67f7e46c6da6c585d3c9926",
          "c0f97f31c9ddc22d4951d543a1a7125a9af4b31e895ad4aa99899c4ba2a6ff0b" },
        { BUNDLE_KUBELET, "1.35.7", "e48cbb9c62351aa95f455bdae3c9a9e9d7d644027c231ade7a67b868b2be3258",
          "0dc3f53fc51f6a6c26c437ec9eded016106ef931db2dd9b3905c656796bed438" },
        { BUNDLE_KUBECTL, "1.35.7", "12e97f9d23a9f6cbb87b89becd6bd291e1a858a3379a4e11e2c822c4c1530052",
          "5103d45b8881434d417694057b8ccb5ae79fd310a5c5c13e403c5e62e15909be" },
        { BUNDLE_KUBELET, "1.35.8", "6971b9f95e54dbed67a2271abe6e78f8cc2894494649f3cf39e4b25a82dca923",
          "7744f84c49df6dff7d0a0471f9acef31568c02459659de83aa279cf3a04b1714" },
        { BUNDLE_KUBECTL, "1.35.8", "874d5e72dbb819f43cff16bcd1e4f8bac5b7f2361fe1e55049b0a6c676fb0cbf",
          "cc749967b62f4422260bc9c0aa7a7c55f45175ae38cb8d95767b5d2b7e04c1fd" },
        { BUNDLE_KUBELET, "1.35.11", "17f0007724a6c3b1866a66483dd4e8f7e60199601ff346c7b0ce3923d1aaf4a2",
          "542f14c7ffcf10a149dba1e1b3b40ca8b3774c8016025aa55a89ba9868bc1710" },
        { BUNDLE_KUBECTL, "1.35.11", "eeddea383a302f9a633a292af1d886054c7cf152fb407f827f12bfe286dc46d6",
          "e69973a0b8c23412f2f6bba6a91b98579a1787c4d731fb4cb5987ba273763318" },
        { BUNDLE_KUBELET, "1.35.12", "12396540bdb075e6eabc2fcbe0453ea3966381c10407cdcea39c232a7614231b",
          "654d02858f9b9eb389085f98cb74cbd7ff47736fbe7c5206bbeab165bca6a3c9" },
        { BUNDLE_KUBECTL, "1.35.12", "8f92535a14b567adbda5b48f8192105ad42f53027d9b5f9edb869451809917e6",
          "5b00a68918f73c03b370264504ba5d378b39493d3267130b69f29cab0e019569" },
        { BUNDLE_KUBELET, "1.36.0", "d857082946c28493e8fdc52227feabd962e0e0900b6c6e4f6510168043b79dd4",
          "049d95107361583e64f3ac9b8c9bdaf73fc7e512a838972b13b423a33ece87e9" },
        { BUNDLE_KUBECTL, "1.36.0", "123d8c8844f46b1244c547fffb3c17180c0c26dac9890589fe7e67763298748e",
          "9f9d9c44a7b5264515ac9da5991584e2395bd50662e651132337e7b4d0c56f8f" },
        { BUNDLE_KUBELET, "1.36.1", "7efa1780c73d9fb3a464002864e582eb2d15aa691e475eaae323093d08feae14",
          "bf274dd3affbf2543d20465dee1f763f668f78c6fbd56197794f81337a49d687" },
        { BUNDLE_KUBECTL, "1.36.1", "629d3f410e09bf49b64ae7079f7f0bda1191efed311f7d37fdbab0ad5b0ec2b7",
          "59f7ee8e477fae658447607dc3c8790ac17a1b016c01c622c12070e969e2d4e7" },
        { BUNDLE_KUBELET, "1.36.2", "3ba68cb4f0906053c08ab843131d5cec559cf8c718dbd679950a078b306abbb4",
          "b0b45db96f0e6bf996780b8a2b8d868bf538dc7c3a60cf604cf0ea2d65c24b06" },
        { BUNDLE_KUBECTL, "1.36.2", "1e9045ec32bea85da43de85f0065358529ea7c7a152eca78154fba5b58c27d82",
          "c957eb8c4bea27a3bb35b269edd9082e27f027f7b76b20b5bf4afebc726c6d3e" },
        { BUNDLE_KUBELET, "1.36.3", "46707a53209f826ad0f0d62371ac69cd00e78fd9a8176cf5f6f87f18f7f8b718",
          "57205a5daf5883873d87b4914e1e00bdd7707acd075714788cfb0fc1f60bc414" },
        { BUNDLE_KUBECTL, "1.36.3", "ebbd080e7c2e275093b55915722043257eb24004363e20acb3c4d71919f88336",
          "3d86f24401c41ae5a46ac50eef8865fe891d3647d324a0836f6c63757a126e62" },
        { BUNDLE_KUBELET, "1.36.4", "cf2562db46c48ab84cc3791540778ee7fb1a0a008529adbb434723dd02ed8b4b",
          "fd53ea3fcbd077844f50a3c67e9b52f62972a563674956bab0c0f4fb7ea37d50" },
        { BUNDLE_KUBECTL, "1.36.4", "8b8f088da2dab964f853b38464033b1be15ede2839eca751482357c45abdd05a",
          "0ecf44450ee6063bf19dd166a103ee6df4a9034455c2abce626e6eea657d73fb" },
        { BUNDLE_KUBELET, "1.36.6", "cf8baae869b810d84338f8c7111e2bb32733e992c0c08107cf6692120f5e229f",
          "14c52637849edf6abdcfb2d094c5ff69f257309d6a6cae2f707f9113fab91d39" },
        { BUNDLE_KUBECTL, "1.36.6", "29818b6729dc9262b692307470d0558d027725e738be5dd47c760261868a2634",
          "35507ef408c3d38849e5d3203e18f8e861db822aa664101a9ced0869edd06046" },
        { BUNDLE_KUBELET, "1.36.7", "549ae8c93ab608130176f109015757602c409e84e86dc40c1ef3c13a8f29b97f",
          "31a34f49418719762fe24fc66232b5b6aeee5d13c8352735ab68b0d20e567bcc" },
        { BUNDLE_KUBECTL, "1.36.7", "b08f96b43904747897fe569b3c51056b00ddfc67847f6db1bf9fe0c9583a2d26",
          "4e83edb4cc75beae9dc7cfb42be71899d5397a7b6a2384fbe1ae163d4f544aaf" },
        { BUNDLE_KUBELET, "1.36.8", "de833aea4f44b8d855aa240e7d7e66dca7c67a420ea600b213756b35c59935c1",
          "7e76f517956a93c44ac8f471fe5b12da6129256249628aa95bb43b454d97a7d4" },
        { BUNDLE_KUBECTL, "1.36.8", "ce77dd448bc306a1dee7b5913fa805b2dd1d6039340b8032b17be1b1c0c79f4d",
          "3ad73beb978d0457a1f5368c79dd8bbc0b2205bce24ed74c7a14c305bb7b7beb" },
        { BUNDLE_KUBELET, "1.37.4", "a5ff029af81e589483737d40bf1e1a755bdee0cc84eebddcb270999cfbe209cf",
          "de1384450c1fb83199883eedfbd747d7722c88d3ba6ea78251cdb606bc1b4fbc" },
        { BUNDLE_KUBECTL, "1.37.4", "dbb78632a3ce9f64c5dbe98bf4200d3063ef67f806745cdf95caf0e1497f4ca8",
          "266da77a984d697e61062c7e37ddfee81b95804913ea7e564a9188a04784d871" },
};

bool digests_known(const char *component, const char *version, char ret[OCI_DIGEST]) {
        bool amd64 = !strcmp(oci_arch(), "amd64");

        if (!amd64 && strcmp(oci_arch(), "arm64") != 0)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (!strcmp(known[i].component, component) && !strcmp(known[i].version, version)) {
                        snprintf(ret, OCI_DIGEST, "sha256:%s", amd64 ? known[i].amd64 : known[i].arm64);
                        return true;
                }
        return false;
}
